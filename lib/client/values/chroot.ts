/**
 * The path prefix of a client. It is added to every path that is sent and removed from every path that comes back.
 * The replica never knows the prefix, and the application's paths never contain it.
 */
export class Chroot {
  /** '' for the whole tree. */
  readonly prefix: string

  constructor(prefix: string) {
    this.prefix = prefix === '/' ? '' : prefix
  }

  toServer(path: string): string {
    if (this.prefix === '') return path
    return path === '/' ? this.prefix : this.prefix + path
  }

  toClient(path: string): string {
    if (this.prefix === '') return path
    if (path === this.prefix) return '/'
    return path.startsWith(`${this.prefix}/`) ? path.slice(this.prefix.length) : path
  }

  within(path: string): Chroot {
    return new Chroot(this.toServer(path))
  }
}
