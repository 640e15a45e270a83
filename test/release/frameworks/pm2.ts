/** The real PM2 in cluster mode: its commands under load lose no request and no acknowledged write. */
import { execFile } from 'node:child_process'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER } from '../../support/running-program.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'
import { install } from './projects.ts'

const [shipped] = createRequire(import.meta.url)(join(root, 'examples/deploy/ecosystem.config.cjs')).apps
const [withStore] = createRequire(import.meta.url)(join(root, 'examples/deploy/pm2.config.cjs')).apps
const INSTANCES_MAX = 6
const WRITERS = 4

class Shop {
  readonly #project: string
  readonly #folder: string
  readonly #acknowledged: string[] = []
  #port = 0
  #sent = 0

  constructor(project: string) {
    this.#project = project
    this.#folder = temporaryFolder(join(project, 'shop-'))
  }

  get log(): string {
    return readFileSync(join(this.#folder, 'log'), 'utf8')
  }

  /** @param env an empty value leaves a variable out */
  async configure(settings: object, env: Record<string, string> = {}): Promise<void> {
    const [port, ...ports] = await freePorts(1 + 2 * INSTANCES_MAX)
    this.#port = port!
    const variables = {
      PORT: port,
      VIVARIUM_JOIN: ports
        .slice(0, 3)
        .map(each => `127.0.0.1:${each}`)
        .join(),
      VIVARIUM_PEER_PORT: ports[0],
      VIVARIUM_CLIENT_PORT: ports[INSTANCES_MAX],
      VIVARIUM_SECRET: 'sixteen bytes or more',
      VIVARIUM_DATA_DIR: 'data',
      ...env,
    }
    const own = {
      name: 'shop',
      script: join(this.#project, 'service.mjs'),
      log_file: 'log',
      merge_logs: true,
      time: true,
    }
    const app = { exec_mode: 'cluster', instances: 3, ...settings, ...own, env: variables }
    writeFileSync(join(this.#folder, 'shop.json'), JSON.stringify({ apps: [app] }))
  }

  async pm2(command: string): Promise<string> {
    const quiet = { PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true', PM2_NO_INTERACTION: 'true' }
    const env = { ...process.env, ...OF_READER, ...quiet, PM2_HOME: join(this.#folder, 'pm2') }
    const program = join(this.#project, 'node_modules/.bin/pm2')
    return (await promisify(execFile)(program, command.split(' '), { cwd: this.#folder, env })).stdout
  }

  /** Waits until every process serves, and then finds every acknowledged write. */
  async settle(): Promise<void> {
    const waiting = new Set<number>(JSON.parse(await this.pm2('jlist')).map(({ pid }: { pid: number }) => pid))
    await until(
      'every process serves',
      async () => {
        const { ok, pid } = await this.ask('/health').catch(() => ({}))
        if (ok) waiting.delete(pid)
        return waiting.size === 0
      },
      60_000,
    )
    await this.#write()
    const acknowledged = [...this.#acknowledged]
    const found = new Set(await this.ask('/orders'))
    expect(acknowledged.filter(order => !found.has(order))).to.deep.equal([])
  }

  async start(): Promise<void> {
    await this.pm2('start shop.json')
    await this.settle()
  }

  /** Runs the commands in turn, and expects an answer to every request meanwhile. */
  async underLoad(...commands: string[]): Promise<void> {
    for (const command of commands) {
      const failures: string[] = []
      let [isRunning, slowestMs, writes] = [true, 0, 0]
      const writers = Array.from({ length: WRITERS }, async () => {
        for (; isRunning; writes++, await pause(40)) {
          const began = performance.now()
          await this.#write().catch(error => failures.push(String(error)))
          slowestMs = Math.max(slowestMs, performance.now() - began)
        }
      })
      try {
        await this.pm2(command)
        await this.settle()
      } finally {
        isRunning = false
        await Promise.all(writers)
      }
      console.log(`        pm2 ${command}: ${writes} writes, the slowest in ${Math.round(slowestMs)} ms`)
      expect([...new Set(failures)], command).to.deep.equal([])
    }
  }

  async #write(): Promise<void> {
    const order = String(this.#sent++)
    await this.ask(`/orders/${order}`)
    this.#acknowledged.push(order)
  }

  async ask(path: string) {
    const options = { host: '127.0.0.1', port: this.#port, path, agent: false, signal: AbortSignal.timeout(40_000) }
    const response = await new Promise<IncomingMessage>((resolve, reject) => get(options, resolve).on('error', reject))
    const body = await text(response)
    if (response.statusCode !== 200) throw new Error(body)
    return JSON.parse(body)
  }
}

export function describePm2(): void {
  describe('PM2 in cluster mode', () => {
    let project: string
    let shop: Shop

    before(async () => {
      project = await install({ pm2: '7.0.4' })
      cpSync(join(root, 'test/release/frameworks/pm2-service.mjs'), join(project, 'service.mjs'))
    })
    beforeEach(() => {
      shop = new Shop(project)
    })
    afterEach(async function () {
      await shop.pm2('kill')
      if (this.currentTest?.isFailed()) console.log(shop.log)
    })

    it('reloads and scales with the shipped settings, and starts again with other numbers', async () => {
      await shop.configure(shipped)
      await shop.start()
      await shop.underLoad('reload shop', 'scale shop 6', 'scale shop 3', 'reload shop')
      await shop.pm2('delete shop')
      await shop.start()
    })

    it("reloads, and scales down to one instance and back, with PM2's defaults", async () => {
      await shop.configure({})
      await shop.start()
      await shop.underLoad('reload shop', 'scale shop 5', 'scale shop 3', 'scale shop 1', 'reload shop', 'scale shop 3')
    })

    it('keeps the data of members in memory, also when no seed is left', async () => {
      await shop.configure(
        { kill_timeout: shipped.kill_timeout },
        { VIVARIUM_DATA_DIR: ':memory:', VIVARIUM_THREAD: '0' },
      )
      await shop.start()
      await shop.underLoad('reload shop', 'scale shop 6', 'scale shop 3', 'reload shop')
    })

    it('with a store, reloads and scales from one instance on, and keeps the data without any', async () => {
      const none = { VIVARIUM_JOIN: '', VIVARIUM_PEER_PORT: '', VIVARIUM_CLIENT_PORT: '', VIVARIUM_DATA_DIR: '' }
      const store = pathToFileURL(temporaryFolder()).href
      await shop.configure(withStore, { ...none, VIVARIUM_STORE: store, VIVARIUM_ADDRESS: '127.0.0.1', THREAD: '1' })
      await shop.start()
      await shop.underLoad('reload shop', 'scale shop 4', 'scale shop 1', 'reload shop')
      await shop.pm2('delete shop')
      await shop.start()
    })

    for (const [name, settings] of Object.entries({ "PM2's defaults": {}, 'the shipped settings': shipped }))
      it(`reloads a lone peer with a directory and ${name}, which begins with the stored values`, async () => {
        const alone = { VIVARIUM_JOIN: '', VIVARIUM_PEER_PORT: '', VIVARIUM_SECRET: '', SETTINGS: '1' }
        await shop.configure({ ...settings, instances: 1 }, alone)
        await shop.start()
        await shop.ask('/store')
        await shop.underLoad('reload shop', 'reload shop')
        expect(await shop.ask('/first')).to.deep.equal([true, true])
      })
  })
}
