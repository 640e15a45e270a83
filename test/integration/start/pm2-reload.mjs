// A single instance in a reload. node:cluster plays PM2, which stops the former process when the next one listens.
// With the argument `frozen`, the former process answers nothing, and is killed when the next one has waited for a while.
import cluster from 'node:cluster'
import { once } from 'node:events'
import { setTimeout as wait } from 'node:timers/promises'
import { filter, firstValueFrom } from 'rxjs'
import { settings, sharedValue, start } from 'vivarium'

if (cluster.isPrimary) {
  const env = { pm_id: '0', NODE_APP_INSTANCE: '0', VIVARIUM_ALONE: '1', VIVARIUM_DATA_DIR: 'data' }
  const former = cluster.fork({ ...env, restart_time: '0' })
  await once(former, 'message')
  const isFrozen = process.argv[2] === 'frozen'
  if (isFrozen) former.process.kill('SIGSTOP')
  const next = cluster.fork({ ...env, restart_time: '1' })
  await once(next, 'message')
  await (isFrozen ? wait(1000) : once(next, 'message'))
  console.log('stopping the former process')
  former.process.kill(isFrozen ? 'SIGKILL' : 'SIGINT')
  await once(next, 'exit')
  process.exit()
}

const zk = await start({ stopOnSignal: true })
if (process.env.restart_time === '0') {
  await zk.create('/config', { maintenance: true })
  await zk.create('/shared', 7)
  process.once('SIGINT', () => zk.set('/config', { maintenance: true, version: 2 }))
  process.send('stored')
} else {
  const defaults = { maintenance: false, version: 1 }
  if (process.argv[2] === 'frozen') {
    const impatient = await settings(zk, '/config', { defaults, wait: false, timeout: 50 })
    const unready = await settings(zk, '/config', { defaults, timeout: 50 })
    console.log(`after a timeout: ${impatient.value.maintenance} ${unready.state}`)
  }
  process.send('started')
  // Outside a reload, this call has the values of the replica.
  const atOnce = settings(zk, '/config', { defaults, wait: false }).then(({ value }) => value.maintenance)
  const config = await settings(zk, '/config', { defaults })
  const limited = await settings(zk, '/config', { defaults, timeout: 20_000 })
  const shared = await sharedValue(zk, '/shared', { initial: 0 })
  console.log(`loaded: ${config.value.maintenance} ${limited.value.maintenance} ${await atOnce} ${shared.value}`)
  process.send('listening')
  await firstValueFrom(config.state$.pipe(filter(state => state === 'live')))
  console.log(`live: version ${config.value.version}`)
  await zk.close()
  process.exit()
}
