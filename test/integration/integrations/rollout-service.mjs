// An instance for rollouts.test.ts, in the form that its first argument names. Its jobs pass their signal on.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, json, Peer, start } from 'vivarium'
import { Queue, Schedule } from 'vivarium/recipes'

const [form, id, folder] = process.argv.slice(2)
const EVERY_SECOND = '* * * * * *'
let isStopping = () => false

async function job(name, { signal }) {
  console.log(`began ${name}`)
  await sleep(100 + 2900 * Math.random(), undefined, { signal })
  console.log(`ended ${name}${isStopping() ? ' during the stop' : ''}`)
}
const onItem = ({ id, lease }) => job(id, lease)
const onRun = ({ due, lease }) => job(due.toISOString(), lease)

async function booted(zk) {
  isStopping = () => zk.signal.aborted
  await new Queue(zk, '/items').putAll(Array.from({ length: 16 }, () => 0))
  console.log('booted')
}

async function runJobs(zk) {
  const { signal } = zk
  const schedule = await Schedule.open(zk, '/runs', EVERY_SECOND)
  const queue = new Queue(zk, '/items')
  await Promise.all([queue.work(onItem, { signal, concurrency: 2 }), schedule.run(onRun, { signal }), booted(zk)])
}

const forms = {
  'start()': async () => runJobs(await start({ stopOnSignal: true })),
  async 'Peer.open over IPC'() {
    const { ipc } = await import('vivarium/transports/ipc')
    const pathOf = member => join(folder, `${member}.sock`)
    const peer = await Peer.open({
      id: Number(id),
      dataDir: join(folder, id),
      transport: ipc({ path: pathOf(id) }),
      members: Object.fromEntries([1, 2, 3].map(member => [member, `ipc://${pathOf(member)}`])),
    })
    const zk = await peer.client({ codec: json, onExpiry: 'renew' })
    process.once('SIGTERM', () => peer.close())
    await runJobs(zk)
  },
  async Fastify() {
    const app = (await import('fastify')).default({ pluginTimeout: 60_000 })
    await app.register((await import('vivarium/fastify')).fastifyVivarium, { stopOnSignal: true })
    await app.listen({ host: '127.0.0.1', port: 0 })
    await runJobs(app.zk)
  },
  async NestJS() {
    const { Module } = await import('@nestjs/common')
    const { NestFactory } = await import('@nestjs/core')
    const { FleetCron, QueueWorker, VivariumModule } = await import('vivarium/nestjs')
    class Jobs {
      item(item) {
        return onItem(item)
      }
      run(run) {
        return onRun(run)
      }
    }
    const decorate = (name, decorator) =>
      decorator(Jobs.prototype, name, Object.getOwnPropertyDescriptor(Jobs.prototype, name))
    decorate('item', QueueWorker('/items', { concurrency: 2 }))
    decorate('run', FleetCron('/runs', EVERY_SECOND))
    class App {}
    Module({ imports: [VivariumModule.forRoot()], providers: [Jobs] })(App)
    const app = await NestFactory.create(App, { logger: ['warn', 'error'] })
    await app.enableShutdownHooks().listen(0, '127.0.0.1')
    await booted(app.get(Client))
  },
}

await forms[form]()
