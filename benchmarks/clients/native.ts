/** The package `zookeeper` (the C client) as a driver. */
import { type EventEmitter, once } from 'node:events'
import { load } from '../npm-clients.ts'
import { type Done, type Driver, SESSION_TIMEOUT_MS } from './driver.ts'

/** A callback first gets the return code, which is 0 after a success. */
interface Client extends EventEmitter {
  init(options: object): void
  a_get(path: string, watch: boolean, done: Done): void
  aw_get(path: string, watcher: () => void, done: Done): void
  a_exists(path: string, watch: boolean, done: Done): void
  a_get_children(path: string, watch: boolean, done: Done): void
  a_set(path: string, data: Buffer, version: number, done: Done): void
  a_create(path: string, data: Buffer, flags: number, done: Done): void
  a_delete_(path: string, version: number, done: Done): void
  close(): void
}

const LOG_ERRORS = 1

export async function openNative(host: string): Promise<Driver> {
  const ZooKeeper = load<new (options: object) => Client>('zookeeper')
  const zk = new ZooKeeper({ connect: host, timeout: SESSION_TIMEOUT_MS, debug_level: LOG_ERRORS })
  zk.init({})
  await once(zk, 'connect')
  return {
    get: (path, done) => zk.a_get(path, false, done),
    exists: (path, done) => zk.a_exists(path, false, done),
    children: (path, done) => zk.a_get_children(path, false, done),
    set: (path, data, done) => zk.a_set(path, data, -1, done),
    create: (path, data, done) => zk.a_create(path, data, 0, done),
    delete: (path, done) => zk.a_delete_(path, -1, done),
    follow(path, seen) {
      const read = () => zk.aw_get(path, read, seen)
      read()
    },
    async close() {
      // The caller may run inside a callback of the C client, which must return before its handle is freed.
      await new Promise(setImmediate)
      const closed = once(zk, 'close')
      zk.close()
      await closed
    },
  }
}
