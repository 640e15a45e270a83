/** A million keys of the throttler in real members with a heap of 256 MiB. It prints its figures. Needs a build. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const PROGRAM = join(import.meta.dirname, 'throttled.mjs')
const KEYS = 1_000_000
const MIB = 1024 * 1024

async function ask<R>(program: RunningProgram, ...command: readonly unknown[]): Promise<R> {
  const answer = program.line(/^= (.*)/, program.lines.length)
  program.type(JSON.stringify(command))
  return JSON.parse((await answer)[1]!)
}

describe('a limiter in memory with a million keys', function () {
  this.timeout(300_000)
  let all: RunningProgram[] = []
  afterEach(() => Promise.all(all.map(each => each.kill())))

  it('K17: fits a small heap, and decides exactly within a second during a join and a stop', async () => {
    const shared = { VIVARIUM_STORE: pathToFileURL(testFolder()).href, VIVARIUM_SECRET: 'the secret of this test' }
    all = (await freePorts(2)).map(port => {
      const env = { ...shared, VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_PEER_PORT: `${port}` }
      return new RunningProgram(process.execPath, ['--max-old-space-size=256', PROGRAM], {
        cwd: root,
        env,
        input: true,
        lineWaitMs: 200_000,
      })
    })
    const [first, second] = all as [RunningProgram, RunningProgram]
    await ask(second, 'memory')
    expect(await ask(first, 'hitAll', 0, KEYS)).to.deep.equal([[1, KEYS]])
    const { heapUsed, arrayBuffers } = await ask<NodeJS.MemoryUsage>(first, 'memory')

    await ask(second, 'traffic')
    const whileJoining = await ask(second, 'hitAll', 100_000, 110_000)
    const began = performance.now()
    first.signal('SIGTERM')
    expect(await first.ended).to.include({ code: 0 })
    const stopMs = performance.now() - began
    const { counts, longestMs } = await ask<{ counts: number[]; longestMs: number }>(second, 'stop')
    const afterwards = await ask(second, 'hitAll', 800_000, KEYS)
    console.log(
      `      heap ${Math.round(heapUsed / MIB)} MiB, buffers ${Math.round(arrayBuffers / MIB)} MiB; ` +
        `the stop took ${Math.round(stopMs)} ms, the slowest of ${counts.length} decisions ${Math.round(longestMs)} ms`,
    )
    expect({ whileJoining, afterwards, counts: [...new Set(counts)] }).to.deep.equal({
      whileJoining: [[2, 10_000]],
      afterwards: [[2, 200_000]],
      counts: [2],
    })
    expect(longestMs).to.be.below(1000)
  })
})
