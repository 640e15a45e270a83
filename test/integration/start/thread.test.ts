/** The thread of a member of `start()`, on the built package. Needs a build. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import Fastify from 'fastify'
import type * as Library from '../../../lib/index.ts'
import type * as Nest from '../../../lib/integrations/nestjs/index.ts'
import type * as Http from '../../../lib/monitoring/index.ts'
import { builtEntry, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const { start } = await builtEntry<typeof Library>()
const FALLBACK = 'the peer runs in the main thread'
const member = (ports: number[], index: number) => ({
  VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(),
  VIVARIUM_PEER_PORT: `${ports[index]}`,
  VIVARIUM_SECRET: 'sixteen bytes or more',
  VIVARIUM_DATA_DIR: ':memory:',
})

describe('the thread of a member', function () {
  this.timeout(60_000)

  describe('in an ensemble', () => {
    class Limits {
      readonly changes = 10
    }
    const logs = [new Heard(), new Heard(), new Heard()]
    let all: Library.StartedClient[]
    let zk: Library.StartedClient

    before(async () => {
      const ports = await freePorts(3)
      const common = { wait: true, sessionTimeoutMs: 40_000 }
      all = await Promise.all([
        start({ ...common, logger: logs[0], env: member(ports, 0) }),
        start({ ...common, logger: logs[1], env: { ...member(ports, 1), VIVARIUM_THREAD: '0' } }),
        start({ ...common, logger: logs[2], env: member(ports, 2), peer: { historyKept: new Limits() } }),
      ])
      zk = all[0]!
    })
    after(() => Promise.all(all.map(each => each.close())))

    it('is the default, unless it is switched off or an option cannot cross', () => {
      expect(all.map(({ peer }) => peer!.status.thread)).to.deep.equal([true, false, false])
      expect(logs.map(log => log.has('warn', FALLBACK))).to.deep.equal([false, false, true])
      expect(logs[2]!.lines.join()).to.include('historyKept (use plain data)')
    })

    it('is never waited for by probes, metrics, the admin page or the indicator of NestJS', async () => {
      const { adminHandler, healthHandler, metricsHandler } = await builtEntry<typeof Http>('monitoring')
      const { VivariumHealthIndicator } = await builtEntry<typeof Nest>('integrations', 'nestjs')
      await using admin = adminHandler(zk)
      const [probes, metrics] = [healthHandler(zk), metricsHandler(zk)]
      const server = createServer((request, response) =>
        probes(request, response, () => (request.url === '/metrics' ? metrics : admin)(request, response)),
      )
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const get = async (path: string) => {
        const headers = { authorization: `Bearer ${admin.token}` }
        const answer = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { headers })
        return `${answer.status} ${await answer.text()}`
      }
      const { wait } = Atomics
      let waits = 0
      Atomics.wait = ((...given: Parameters<typeof wait>) => {
        waits++
        return wait(...given)
      }) as typeof wait
      try {
        expect(await get('/readyz')).to.match(/^200 {"ok":true/)
        expect(await get('/metrics')).to.match(/^200 .*vivarium_serving 1/s)
        expect(await get('/-/api/ensemble')).to.match(/^200 .*"members":/)
        expect(new VivariumHealthIndicator(zk).isReady('zk').zk.status).to.equal('up')
        expect(waits).to.equal(0)
        expect([zk.health().ok, waits > 0]).to.deep.equal([true, true])
      } finally {
        Atomics.wait = wait
        server.close()
      }
    })

    it('answers a probe that an async route of Fastify does not wait for', async () => {
      const { healthHandler } = await builtEntry<typeof Http>('monitoring')
      const probes = healthHandler(zk, { ready: () => false })
      const app = Fastify().get('/readyz', async (request, reply) => void probes(request, reply.header('x-own', '1')))
      const { statusCode, headers } = await app.inject('/readyz')
      expect([statusCode, headers['x-own']]).to.deep.equal([503, '1'])
    })

    it('names a blocked application in health, status, metrics and the log', async () => {
      for (const end = Date.now() + 900; Date.now() < end;);
      const blocked = zk.health().causes.find(({ code }) => code === 'event-loop-blocked')
      expect(blocked?.message).to.match(/^the application blocked its event loop for \d+ ms/)
      expect(zk.peer!.status.stalls.longestMs).to.be.at.least(700)
      expect((await zk.metrics()).vivarium_stalls_total.samples[0]!.value).to.be.at.least(1)
      expect(logs[0]!.has('warn', 'the application blocked')).to.equal(true)
    })

    it('leaves a view that can be read after closing, as in the main thread', async () => {
      await zk.create('/a/b', 1, { parents: true })
      const { view } = zk.peer!
      const read = () => [JSON.stringify(view.get('/a/b')), view.children('/a'), view.exists('/c'), view.get('/c')]
      const [before, zxid] = [read(), view.zxid]
      await zk.close()
      expect(read()).to.deep.equal(before)
      expect([view.zxid >= zxid, typeof view.digest]).to.deep.equal([true, 'bigint'])
    })
  })

  it('is not for a lone peer, unless the variable asks for it; the option overrides that', async () => {
    const env = { VIVARIUM_THREAD: '1' }
    const modes = []
    for (const options of [{ env: {} }, { env }, { env, peer: { thread: false } }]) {
      await using zk = await start(options)
      modes.push(zk.peer!.status.thread)
    }
    expect(modes).to.deep.equal([false, true, false])
  })

  it('is refused where it is impossible, if the program or the variable asks for it', async () => {
    const [env, random] = [member(await freePorts(3), 0), { uint32: () => 1, bytes: (n: number) => new Uint8Array(n) }]
    for (const options of [
      { env, peer: { random, thread: true } },
      { env: { ...env, VIVARIUM_THREAD: '1' }, peer: { random } },
    ])
      expect(await start(options).catch(error => error.message)).to.match(/^BAD_OPTIONS: thread: true cannot.*random/)
    expect(await start({ env: { ...env, VIVARIUM_THREAD: 'no' } }).catch(error => error.code)).to.equal('BAD_OPTIONS')
  })

  describe('in a process', () => {
    /** The output of a program whose member waits for the others, and is closed. */
    async function outputOf(flags: string[], first = '', more = {}): Promise<string> {
      const env = { ...member(await freePorts(3), 0), ...more }
      const program = `${first}
        const zk = await (await import('vivarium')).start()
        await zk.close()`
      const args = [...flags, '--input-type=module', '-e', program]
      const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd: root, env })
      expect(stdout).to.include('waiting to join')
      return stdout + stderr
    }

    it('gets secrets from pipes, which can be read only once, and opens a store with them', async () => {
      const [port] = await freePorts(1)
      const store = { VIVARIUM_STORE: `${pathToFileURL(testFolder())}`, VIVARIUM_ADDRESS: '127.0.0.1' }
      const program = `const zk = await (await import('vivarium')).start({ wait: true })
        console.log(zk.peer.status.thread, await zk.create('/run-', 0, { sequential: true }))
        await zk.close()`
      const line = `VIVARIUM_SECRET_FILE=/dev/fd/3 VIVARIUM_SASL_FILE=/dev/fd/4 \
        exec "$0" --input-type=module -e "$1" 3< <(echo sixteen bytes or more) 4< <(echo ada:secret)`
      for (const [run, VIVARIUM_THREAD] of ['', '0'].entries()) {
        const env = { ...store, VIVARIUM_THREAD, VIVARIUM_CLIENT_PORT: `${port}` }
        const { stdout } = await promisify(execFile)('bash', ['-c', line, process.execPath, program], {
          cwd: root,
          env,
        })
        expect(stdout).to.include(`${run === 0} /run-000000000${run}`)
      }
    })

    it("does not run the application's preloads again", async () => {
      const preload = join(testFolder(), 'preload.cjs')
      // A worker cannot change the directory.
      writeFileSync(preload, "process.chdir('.')")
      const outputs = await Promise.all([
        outputOf(['--max-old-space-size=500', '-r', preload]),
        outputOf([], '', { NODE_OPTIONS: `--openssl-legacy-provider --import=${pathToFileURL(preload)}` }),
      ])
      expect(outputs.join()).to.not.include(FALLBACK)
    })

    it("gives way to the main thread if clones are foreign objects, as in Jest's vm context", async () => {
      const foreign =
        "const vm = await import('node:vm'); globalThis.structuredClone = () => vm.runInNewContext('({})')"
      expect(await outputOf([], foreign))
        .to.include(FALLBACK)
        .and.include('vm context')
    })

    it('gives way to the main thread if workers are forbidden, or if it dies at its start', async () => {
      const [forbidden, died] = await Promise.all([
        outputOf(['--permission', '--allow-fs-read=*', '--allow-fs-write=*', '--allow-net']),
        outputOf([], "process.on('worker', worker => worker.terminate())"),
      ])
      expect(forbidden).to.include(FALLBACK).and.include('cannot start a thread')
      expect(died).to.include(FALLBACK).and.include('thread has died')
    })
  })
})
