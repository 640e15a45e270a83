/** The peers with their usual clients for Node.js. Each takes a lock in one request, and releases it in one. */
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { requireClient } from '../../peers/clients.ts'
import { type Listener, type OpenProduct, type Product, RETRY_MS } from './product.ts'
import { sharedByHand } from './shared-by-hand.ts'

export const peerProducts = {
  ZooKeeper: zookeeper,
  etcd,
  PostgreSQL: postgres,
  Redis: redis,
} satisfies Record<string, OpenProduct>

/** A lock is one ephemeral znode, which is cheaper than the recipe with a wait queue. */
async function zookeeper(host: string, changed: Listener): Promise<Product> {
  const { createClient, CreateMode, Exception } = requireClient('node-zookeeper-client')
  // By default, the client pauses for up to a second before it connects again.
  const client = createClient(host, { sessionTimeout: 10_000, spinDelay: RETRY_MS })
  client.connect()
  await once(client, 'connected')
  const call = (name: string) => promisify(client[name].bind(client))
  const [create, remove, getData, setData] = [call('create'), call('remove'), call('getData'), call('setData')]
  const isCreated = (path: string, value: string, mode = CreateMode.PERSISTENT): Promise<boolean> =>
    create(path, Buffer.from(value), mode).then(
      () => true,
      (error: { code: number }) => (error.code === Exception.NODE_EXISTS ? false : Promise.reject(error)),
    )
  const untilChanged = (path: string) =>
    new Promise(resolve => client.exists(path, resolve, (_: unknown, stat: unknown) => stat || resolve(undefined)))
  const follow = async () => changed(Number(await getData('/config', follow)))
  await isCreated('/config', '0')
  await follow()
  const keys = new Set<string>()
  return {
    async lock(name) {
      while (!(await isCreated(`/${name}`, '', CreateMode.EPHEMERAL))) await untilChanged(`/${name}`)
      return () => remove(`/${name}`)
    },
    set: value => setData('/config', Buffer.from(`${value}`)),
    read: () => getData('/config'),
    async write(key, value) {
      if (keys.has(key) || !(await isCreated(`/${key}`, value))) await setData(`/${key}`, Buffer.from(value))
      keys.add(key)
    },
  }
}

/** All locks share one lease. The client's own `lock()` would grant and revoke one for each. */
async function etcd(host: string, changed: Listener): Promise<Product> {
  let copy = 0
  // By default, a circuit breaker refuses all calls for 5 s after three errors, which outlasts an election.
  const { noop } = requireClient('cockatiel')
  const client = new (requireClient('etcd3').Etcd3)({ hosts: host, faultHandling: { host: () => noop } })
  const lease = await client.lease(10).grant()
  const watcher = await client.watch().key('config').create()
  watcher.on('put', ({ value }: { value: Buffer }) => {
    copy = Number(value)
    changed(copy)
  })
  await client.put('config').value('0')
  const take = (name: string) => client.if(name, 'Create', '==', 0).then(client.put(name).lease(lease)).commit()
  async function update(by = 1) {
    let [found] = (await client.kv.range({ key: Buffer.from('count') })).kvs
    // A transaction that fails returns the present value, which saves the next read.
    for (;;) {
      const put = client.put('count').value(`${Number(found?.value ?? 0) + by}`)
      const ifSame = client.if('count', 'Mod', '==', found?.mod_revision ?? 0)
      const { succeeded, responses } = await ifSame.then(put).else(client.get('count')).commit()
      if (succeeded) return
      found = responses[0].response_range.kvs[0]
    }
  }
  return {
    async lock(name) {
      while (!(await take(name)).succeeded) await pause(RETRY_MS)
      return () => client.delete().key(name).exec()
    },
    set: value => client.put('config').value(String(value)).exec(),
    read: () => client.kv.range({ key: Buffer.from('config'), serializable: true }),
    update,
    share: async () => sharedByHand(() => copy, update),
    write: (key, value) => client.put(key).value(value).exec(),
  }
}

/** Advisory locks by prepared statements, on connections that stay open. */
async function postgres(connectionString: string, changed: Listener): Promise<Product> {
  let copy = 0
  const pool = new (requireClient('pg').Pool)({ connectionString, max: 20, idleTimeoutMillis: 0 })
  const listener = await pool.connect()
  await listener
    .on('notification', ({ payload }: { payload: string }) => {
      copy = Number(payload)
      changed(copy)
    })
    .query('listen config')
  await pool.query("create table if not exists config as select '0'::text as value")
  await pool.query('create table if not exists counter as select 0 as value')
  await pool.query('create table if not exists entries (key text primary key, value text)')
  const put = { name: 'put', text: 'insert into entries values ($1, $2) on conflict (key) do update set value = $2' }
  const set = { name: 'set', text: "update config set value = $1 returning pg_notify('config', value)" }
  async function update(by = 1) {
    const client = await pool.connect()
    // Two statements in one text take one round trip.
    const [, { rows }] = await client.query('begin; select value from counter for update')
    await client.query(`update counter set value = ${rows[0].value + by}; commit`)
    client.release()
  }
  return {
    async lock(key) {
      const client = await pool.connect()
      const call = (name: string) =>
        client.query({ name, text: `select ${name}(hashtextextended($1, 0))`, values: [key] })
      await call('pg_advisory_lock')
      return () => call('pg_advisory_unlock').then(() => client.release())
    },
    set: value => pool.query({ ...set, values: [value] }),
    write: (key, value) => pool.query({ ...put, values: [key, value] }),
    read: () => pool.query({ name: 'read', text: 'select value from config' }),
    update,
    async share() {
      // All of them wait for one row lock, so they only need to cover the round trip.
      const few = new (requireClient('pg').Pool)({ connectionString, max: 8, idleTimeoutMillis: 0 })
      const increment = () => few.query({ name: 'add', text: 'update counter set value = value + 1 returning value' })
      return { ...sharedByHand(() => copy, update), increment }
    },
  }
}

async function redis(port: string, changed: Listener): Promise<Product> {
  let copy = 0
  const [{ Redis }, { Mutex }] = [requireClient('ioredis'), requireClient('redis-semaphore')]
  const connection = { host: '127.0.0.1', port: Number(port), enableAutoPipelining: true }
  const [client, subscriber] = [new Redis(connection), new Redis(connection)]
  // On a pipelined connection, a read would wait for the answers to the instance's locks.
  const reader = new Redis({ ...connection, enableAutoPipelining: false, lazyConnect: true })
  await client.set('config', 0)
  await subscriber
    .on('message', (_: string, value: string) => {
      copy = Number(value)
      changed(copy)
    })
    .subscribe('config')
  async function update(by = 1) {
    for (let written = null; written === null;) {
      const [, [, count]] = await client.pipeline().watch('count').get('count').exec()
      written = await client
        .multi()
        .set('count', Number(count) + by)
        .exec()
    }
  }
  return {
    async lock(name) {
      const mutex = new Mutex(client, name, { acquireTimeout: Number.POSITIVE_INFINITY })
      await mutex.acquire()
      return () => mutex.release()
    },
    set: value => client.multi().set('config', value).publish('config', value).exec(),
    read: () => reader.get('config'),
    update,
    share: async () => ({ ...sharedByHand(() => copy, update), increment: () => client.incr('count') }),
    write: (key, value) => client.set(key, value),
    async queue(handle, concurrency) {
      const { Queue, Worker } = requireClient('bullmq')
      const queue = new Queue('queue', { connection, defaultJobOptions: { removeOnComplete: true } })
      const work = async ({ data }: { data: { value: number } }) => handle(data.value)
      await new Worker('queue', work, { connection, concurrency }).waitUntilReady()
      return value => queue.add('item', { value })
    },
  }
}
