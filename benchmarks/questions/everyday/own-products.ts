/** vivarium as the manual deploys it: `start()` with its thread, a secret, and a store, data directories or both. */
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../../../lib/cli/bench/free-ports.ts'
import { settings, start } from '../../../lib/index.ts'
import { Lock, Queue } from '../../../lib/recipes/index.ts'
import { type Listener, type OpenProduct, type Product, RETRY_MS } from './product.ts'

export const ownProducts = {
  'file-store': (folder, changed) => withRecipes(inFolder(folder), changed),
  's3-store': onServer,
  'postgres-store': onServer,
  disks: withVariables,
  'disks-store': withVariables,
  bare,
} satisfies Record<string, OpenProduct>

type Variables = Readonly<Record<string, string>>

const inFolder = (folder: string): Variables => ({ VIVARIUM_STORE: pathToFileURL(join(folder, 'store')).href })

function withVariables(variables: string, changed: Listener): Promise<Product> {
  return withRecipes(JSON.parse(variables), changed)
}

async function onServer(url: string, changed: Listener): Promise<Product> {
  const [port] = await freePorts(1)
  return withRecipes({ VIVARIUM_STORE: url, VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_STORE_LEASE_MS: '20000' }, changed)
}

async function member(variables: Variables) {
  const env = {
    ...variables,
    VIVARIUM_ADDRESS: '127.0.0.1',
    VIVARIUM_SECRET: 'the secret of a benchmark',
    VIVARIUM_LOG_LEVEL: 'error',
  }
  const zk = await start({ env, wait: true })
  const ensemble = () => {
    const { members, epoch, role } = zk.peer!.status
    const voters = members.filter(each => each.role === 'participant')
    return {
      voters: voters.length,
      linked: voters.filter(each => each.connected).length,
      epoch,
      leads: role === 'leading',
    }
  }
  await zk.create('/count', 0, { ifMissing: true })
  const update = () => zk.update('/count', count => count + 1)
  return { zk, common: { ensemble, update, read: () => zk.get('/config') } }
}

async function withRecipes(variables: Variables, changed: Listener): Promise<Product> {
  const { zk, common } = await member(variables)
  const config = await settings(zk, '/config', { defaults: { value: 0 } })
  await zk.create('/config', { value: 0 }, { ifMissing: true })
  config.value$.subscribe(({ value }) => changed(value))
  return {
    ...common,
    async lock(name) {
      const lease = await new Lock(zk, `/locks/${name}`).acquire()
      return () => lease.release()
    },
    set: value => zk.set('/config', { value }, { upsert: true }),
    write: (key, value) => zk.set(`/${key}`, value, { upsert: true }),
    async share() {
      // The package of `former` may lack this export.
      const { sharedValue } = await import('../../../lib/index.ts')
      const setting = await sharedValue(zk, '/config', { initial: { value: 0 } })
      const count = await sharedValue(zk, '/shared-count', { initial: 0 })
      return {
        read: () => setting.value.value,
        update: () => count.update(value => value + 1),
      }
    },
    close: () => zk.close(),
    async queue(handle, concurrency) {
      const queue = new Queue(zk, '/queue')
      queue
        .work(({ value }) => handle(Number(value)), { concurrency })
        .catch(error => {
          if (error.code !== 'CLOSED') throw error
        })
      return value => queue.put(value)
    },
  }
}

/** The floor for the recipes: one create and one delete, without a wait queue, a lease or a fence. */
async function bare(folder: string, changed: Listener): Promise<Product> {
  const { zk, common } = await member(inFolder(folder))
  await zk.create('/config', 0, { ifMissing: true })
  zk.data$('/config').subscribe(({ value }) => changed(Number(value)))
  const take = (path: string) =>
    zk.create(path, 0, { ephemeral: true }).catch(error => {
      if (error.code !== 'NODE_EXISTS') throw error
    })
  return {
    ...common,
    async lock(name) {
      while (!(await take(`/${name}`))) await pause(RETRY_MS)
      return () => zk.delete(`/${name}`)
    },
    set: value => zk.set('/config', value),
  }
}
