// A member for signals.test.ts, in the framework that its argument names.
import { start } from 'vivarium'

const frameworks = {
  plain: () => start({ stopOnSignal: true }),
  async fastify() {
    const app = (await import('fastify')).default()
    await app.register((await import('vivarium/fastify')).fastifyVivarium, { stopOnSignal: true })
    return app.zk
  },
  async nest() {
    const { Module } = await import('@nestjs/common')
    const { NestFactory } = await import('@nestjs/core')
    const { VivariumModule } = await import('vivarium/nestjs')
    class App {}
    Module({ imports: [VivariumModule.forRoot()] })(App)
    const app = await NestFactory.createApplicationContext(App, { logger: ['warn'] })
    return app.enableShutdownHooks().get((await import('vivarium')).Client)
  },
}

const zk = await frameworks[process.argv[2]]()
await zk.sync()
const leave = zk.peer.leave.bind(zk.peer)
zk.peer.leave = () => leave().then(() => console.log('peer has left'))
zk.state$.subscribe(state => state === 'closed' && console.log('session closed'))
// As signal-exit listens.
if (process.argv[3] === 'closures') for (const name of ['SIGTERM', 'SIGUSR2']) process.on(name, () => name)
console.log(`booted ${process.pid}`)
