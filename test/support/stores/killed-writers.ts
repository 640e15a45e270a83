/** Processes of the built package that write without a pause, and are all killed at once. */
import { expect } from 'chai'
import { builtFile, root } from '../built.ts'
import { freePorts } from '../free-ports.ts'
import { RunningProgram } from '../running-program.ts'

/** It imports the package in whose folder it runs, and prints each result when it has it. */
const WRITER = `
import { randomUUID } from 'node:crypto'
import { start } from 'vivarium'
import { IdAllocator } from 'vivarium/recipes'

const zk = await start({ wait: true, timeout: 100_000 })
await zk.create('/writes', undefined, { ifMissing: true })
console.log('found', (await zk.getChildren('/writes', { fresh: true })).join())
const ids = new IdAllocator(zk, '/ids', { block: 1 })
const repeat = async (what, call) => {
  for (;;) await call().then(result => console.log(what, result), () => new Promise(done => setTimeout(done, 50)))
}
void repeat('id', () => ids.next())
for (let lane = 0; lane < 4; lane++)
  void repeat('wrote', async () => (await zk.create('/writes/' + randomUUID().slice(0, 13))).slice(8))`

const WRITES_EACH = 20

export class KilledWriters implements AsyncDisposable {
  readonly #env: NodeJS.ProcessEnv
  readonly #started: { readonly program: RunningProgram; readonly waits: boolean }[] = []

  /** @param env names the store */
  constructor(env: NodeJS.ProcessEnv) {
    this.#env = { VIVARIUM_SECRET: 'the secret of this fleet', VIVARIUM_ADDRESS: '127.0.0.1', ...env }
    builtFile('lib', 'index.js')
  }

  /** The ids that all processes have got so far. */
  get ids(): number[] {
    return this.#results('id').map(Number)
  }

  /**
   * Starts one process after the other. Each must find all writes that were acknowledged.
   * @param releases the folders of their packages
   * @param waits false for a release whose writes do not wait for the store, and may be lost
   */
  async start(releases: readonly string[], { waits = true } = {}): Promise<void> {
    for (const release of releases) {
      const expected = this.#results(
        'wrote',
        this.#started.filter(each => each.waits),
      )
      const env = { ...this.#env, VIVARIUM_PEER_PORT: `${(await freePorts(1))[0]}` }
      const options = { cwd: release, env, lineWaitMs: 100_000 }
      const program = new RunningProgram(process.execPath, ['--input-type=module', '-e', WRITER], options)
      this.#started.push({ program, waits })
      const found = new Set((await program.line(/^found ?(.*)/))[1]!.split(','))
      expect(
        expected.filter(name => !found.has(name)),
        `lost of ${expected.length}`,
      ).to.eql([])
    }
    for (const { program } of this.#started.slice(-releases.length)) {
      for (let count = 0; count < WRITES_EACH; count++) await program.line(/^wrote /, program.lines.length)
      await program.line(/^id /)
    }
    expect(new Set(this.ids).size, 'the number of different ids').to.equal(this.ids.length)
  }

  async kill(): Promise<void> {
    await Promise.all(this.#started.map(({ program }) => program.kill()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }

  #results(what: string, programs = this.#started): string[] {
    return programs.flatMap(({ program }) =>
      program.lines.flatMap(line => new RegExp(`^${what} (\\S+)$`).exec(line)?.[1] ?? []),
    )
  }
}

/** @param beforeStart tells the platform that the former processes have ended */
export async function expectNoLoss(env: NodeJS.ProcessEnv, sizes = [1, 3, 1], beforeStart?: () => Promise<void>) {
  await using writers = new KilledWriters(env)
  for (const size of sizes) {
    await beforeStart?.()
    await writers.start(Array(size).fill(root))
    await writers.kill()
  }
  expect(Math.max(...writers.ids), 'the highest id').to.be.below(1_000_000)
}
