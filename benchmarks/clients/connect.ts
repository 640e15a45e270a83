/** vivarium's `connect()` as a driver. */
import { connect, op } from '../../lib/index.ts'
import { type Done, type Driver, SESSION_TIMEOUT_MS } from './driver.ts'

export async function openConnect(host: string): Promise<Driver> {
  const zk = await connect(host, { sessionTimeoutMs: SESSION_TIMEOUT_MS })
  const report = (call: Promise<unknown>, done: Done) => void call.then(() => done(), done)
  return {
    get: (path, done) => report(zk.get(path), done),
    exists: (path, done) => report(zk.exists(path), done),
    children: (path, done) => report(zk.getChildren(path), done),
    set: (path, data, done) => report(zk.set(path, data), done),
    create: (path, data, done) => report(zk.create(path, data), done),
    delete: (path, done) => report(zk.delete(path), done),
    checkAndSet: (checked, path, data, done) => report(zk.multi([op.check(checked), op.set(path, data)]), done),
    follow: (path, seen) => zk.data$(path).subscribe(seen),
    close: () => zk.close(),
  }
}
