/** K6: operations that a long-running service repeats 100,000 times leak nothing. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect } from 'chai'
import { bundled } from '../../support/children.ts'
import type { Remains } from './many-cycles-program.ts'

const program = join(import.meta.dirname, 'many-cycles-program.ts')
const WARM_UP = 10_000
const CYCLES = 100_000
/** Less than the smallest object for each cycle. */
const HEAP_BYTES = 20 * CYCLES

describe('100,000 times', () => {
  it('K6: a lock taken and released, a stream begun and ended: no watch, timer or memory is left', async () => {
    const child = fork(bundled(program), [`${WARM_UP}`, `${CYCLES}`], { execArgv: ['--expose-gc'] })
    const ended = once(child, 'exit').then(([code]) => Promise.reject(new Error(`the program ended with ${code}`)))
    const [[before, after]] = (await Promise.race([once(child, 'message'), ended])) as [[Remains, Remains]]
    await ended.catch(() => undefined)
    // A peer has a few timers and containers that come and go by themselves.
    for (const what of ['watches', 'timers', 'znodes'] as const)
      expect(after[what], what).to.be.below(before[what] + CYCLES / 1000)
    expect(after.heapBytes).to.be.below(before.heapBytes + HEAP_BYTES)
  }).timeout(600_000)
})
