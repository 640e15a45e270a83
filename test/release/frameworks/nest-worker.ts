/** A NestJS service whose worker returns `HttpService.post`, through a rollout and a kill. */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { RunningProgram } from '../../support/running-program.ts'
import { run, write } from '../bundlers/project.ts'
import { eventually } from './instance.ts'
import { installExample } from './projects.ts'

const SERVICE = `import { createInterface } from 'node:readline'
  import { HttpModule, HttpService } from '@nestjs/axios'
  import { Injectable, Module } from '@nestjs/common'
  import { NestFactory } from '@nestjs/core'
  import { Client, type StartedClient } from 'vivarium'
  import { QueueWorker, VivariumModule } from 'vivarium/nestjs'
  import { Queue, type QueueItem } from 'vivarium/recipes'

  @Injectable()
  class Hooks {
    constructor(private readonly http: HttpService) {}

    @QueueWorker('/queues/hooks', { concurrency: 2 })
    send({ value }: QueueItem<number>) {
      return this.http.post(\`\${process.env.TARGET}/\${process.pid}/\${value}\`, {}, { proxy: false })
    }
  }

  @Module({ imports: [HttpModule, VivariumModule.forRoot()], providers: [Hooks] })
  class Service {}

  const app = (await NestFactory.createApplicationContext(Service)).enableShutdownHooks()
  const zk = app.get<StartedClient>(Client)
  zk.signal.addEventListener('abort', () => console.log('stopping'))
  const queue = new Queue(zk, '/queues/hooks')
  await queue.size()
  console.log('ready')
  for await (const line of createInterface(process.stdin))
    console.log(line === 'size' ? \`size \${await queue.size()}\` : await queue.putAll(JSON.parse(line)))`

const ITEMS = Array.from({ length: 60 }, (_, index) => index)

export function describeNestWorker(): void {
  describe('a NestJS worker that returns HttpService.post', () => {
    const programs: RunningProgram[] = []
    /** The requests that the test has not answered yet, by process id and item. */
    const open: { pid: number; item: number; response: ServerResponse }[] = []
    const [received, answered] = [[] as number[], [] as number[]]
    let isHolding = true
    const target = createServer(({ url }, response) => {
      const [pid, item] = url!.split('/').slice(1).map(Number) as [number, number]
      received.push(item)
      open.push({ pid, item, response })
      if (!isHolding) answer(pid)
    })
    after(() => Promise.all([...programs.map(program => program.kill()), target.closeAllConnections(), target.close()]))

    function takeOpen(pid: number | undefined): typeof open {
      const own = open.filter(each => each.pid === pid)
      for (const each of own) open.splice(open.indexOf(each), 1)
      return own
    }

    function answer(pid: number | undefined): void {
      for (const { item, response } of takeOpen(pid)) {
        answered.push(item)
        response.end()
      }
    }

    const isBusy = ({ child }: RunningProgram) =>
      eventually(() => expect(open.filter(({ pid }) => pid === child.pid)).to.have.length(2))

    it('delivers each item once through a rollout, and again only those of a killed instance', async () => {
      const project = await installExample('examples/nest-shop', { '@nestjs/axios': '12.0.2', axios: '1.23.0' })
      write(project, { 'src/worker.ts': SERVICE })
      await run(project, ['npm', 'run', 'build'])
      await once(target.listen(0, '127.0.0.1'), 'listening')
      const env = {
        TARGET: `http://127.0.0.1:${(target.address() as AddressInfo).port}`,
        VIVARIUM_STORE: pathToFileURL(join(project, 'store')).href,
        VIVARIUM_SECRET: 'the secret of these instances',
        VIVARIUM_ADDRESS: '127.0.0.1',
      }
      const begin = async (): Promise<RunningProgram> => {
        const program = new RunningProgram(process.execPath, ['dist/worker.js'], { cwd: project, env, input: true })
        programs.push(program)
        await program.line(/^ready$/)
        return program
      }
      const former = [await begin(), await begin(), await begin()]
      former[0]!.type(JSON.stringify(ITEMS))
      const next: RunningProgram[] = []
      for (const program of former) {
        next.push(await begin())
        await isBusy(program)
        program.signal('SIGTERM')
        await program.line(/^stopping$/)
        answer(program.child.pid)
        expect(await program.ended).to.deep.equal({ code: null, signal: 'SIGTERM' })
      }
      const [killed, ...others] = next as [RunningProgram, ...RunningProgram[]]
      await isBusy(killed)
      await killed.kill()
      const interrupted = takeOpen(killed.child.pid).map(({ item }) => item)
      isHolding = false
      for (const { child } of others) answer(child.pid)
      await eventually(() => {
        others[0]!.type('size')
        expect(others[0]!.lines).to.include('size 0')
      })
      const inOrder = (items: number[]) => items.sort((a, b) => a - b)
      expect(inOrder(answered)).to.deep.equal(ITEMS)
      expect(inOrder(received)).to.deep.equal(inOrder([...ITEMS, ...interrupted]))
    })
  })
}
