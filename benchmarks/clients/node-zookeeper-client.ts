/** The package `node-zookeeper-client` as a driver. */
import { type EventEmitter, once } from 'node:events'
import { load } from '../npm-clients.ts'
import { type Done, type Driver, SESSION_TIMEOUT_MS } from './driver.ts'

interface Transaction {
  check(path: string): Transaction
  setData(path: string, data: Buffer, version: number): Transaction
  commit(done: Done): void
}

interface Client extends EventEmitter {
  connect(): void
  getData(path: string, watcher: (() => void) | undefined, done: Done): void
  exists(path: string, done: Done): void
  getChildren(path: string, done: Done): void
  setData(path: string, data: Buffer, done: Done): void
  create(path: string, data: Buffer, done: Done): void
  remove(path: string, done: Done): void
  transaction(): Transaction
  close(): void
}

export async function openNodeZooKeeperClient(host: string): Promise<Driver> {
  const library = load<{ createClient(host: string, options: object): Client }>('node-zookeeper-client')
  const zk = library.createClient(host, { sessionTimeout: SESSION_TIMEOUT_MS })
  zk.connect()
  await once(zk, 'connected')
  return {
    get: (path, done) => zk.getData(path, undefined, done),
    exists: (path, done) => zk.exists(path, done),
    children: (path, done) => zk.getChildren(path, done),
    set: (path, data, done) => zk.setData(path, data, done),
    create: (path, data, done) => zk.create(path, data, done),
    delete: (path, done) => zk.remove(path, done),
    checkAndSet: (checked, path, data, done) => zk.transaction().check(checked).setData(path, data, -1).commit(done),
    follow(path, seen) {
      const read = () => zk.getData(path, read, seen)
      read()
    },
    async close() {
      const closed = once(zk, 'disconnected')
      zk.close()
      await closed
    },
  }
}
