/** Shrinking removes what a violation does not need, and the rest still violates the same row. */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { testFolder } from '../../support/temporary-folders.ts'
import { readKills } from '../mutants/run/kills.ts'
import { type Job, type JobResult, runJob, scenarioOfJob } from './job.ts'
import { jobOf, saveRegression } from './regression.ts'
import { type RunJobs, type Shrunk, shrink } from './shrink.ts'

/** Runs the jobs in this process, one after another. */
const here: RunJobs = async (jobs, done) => {
  for (let job = jobs.next(); !job.done; job = jobs.next()) if (done(await runJob(job.value)) === true) return
}

describe('shrinking', function () {
  this.timeout(180_000)

  /** Computes the violation from the faults, without a run. */
  const imagined =
    (violated: (kept: readonly string[]) => string | undefined): RunJobs =>
    async (jobs, done) => {
      const all = Array.from({ length: 40 }, (_, index) => `fault ${index + 1}`)
      for (let job = jobs.next(); !job.done; job = jobs.next()) {
        const kept = job.value.change?.kept ?? all
        const row = violated(kept)
        const result: JobResult = {
          job: job.value,
          violation: row === undefined ? undefined : { row, message: 'imagined', event: 1 },
          traceHash: '',
          events: 100,
          virtualMs: 1000,
          commits: 0,
          answered: 0,
          faults: new Map(),
          caused: new Map(kept.map(name => [name, 'crash 1 2'])),
        }
        if (done(result) === true) return
      }
    }

  it('finds the faults that are needed together', async () => {
    const needed = ['fault 3', 'fault 17', 'fault 40']
    const violated = (kept: readonly string[]) => (needed.every(name => kept.includes(name)) ? 'Z8' : undefined)
    const shrunk = await shrink({ seed: 1 }, imagined(violated), 60_000)
    expect([...shrunk!.after.caused.keys()]).to.deep.equal(needed)
    expect(shrunk!.before.caused.size).to.equal(40)
  })

  it('does not mistake another violation for the original one', async () => {
    const violated = (kept: readonly string[]) => (kept.length > 20 ? 'Z8' : 'L1')
    const shrunk = await shrink({ seed: 1 }, imagined(violated), 60_000)
    expect(shrunk!.after.violation!.row).to.equal('Z8')
    expect(shrunk!.after.caused.size).to.equal(21)
  })

  it('does nothing for a run without a violation', async () => {
    expect(
      await shrink(
        { seed: 1 },
        imagined(() => undefined),
        60_000,
      ),
    ).to.equal(undefined)
  })

  it('ends when its time is up', async () => {
    const shrunk = await shrink(
      { seed: 1 },
      imagined(() => 'Z8'),
      0,
    )
    expect(shrunk!.after.violation!.row).to.equal('Z8')
  })

  it('keeps a scenario in a file as it is', () => {
    const directory = testFolder()
    for (const depth of [undefined, 'host'] as const)
      for (let seed = 1; seed <= 20; seed++) {
        const change = { ...scenarioOfJob({ seed, depth }), kept: ['fault 1'] }
        const violation = { row: 'Z8', message: 'imagined', event: 1 }
        const caused = new Map([['fault 1', 'crash 1 2']])
        const after = { job: { seed, depth, change }, violation, caused } as unknown as JobResult
        expect(jobOf(saveRegression({ before: after, after }, directory)).change).to.deep.equal(change)
      }
  })

  it('saves a file as the formatter wants it, with a long list on several lines', () => {
    const change = { short: [1, 2, 3], long: ['a'.repeat(60), 'b'.repeat(60)] }
    const after = { job: { seed: 1, change }, violation: { row: 'Z8', message: 'imagined' } } as unknown as JobResult
    const lines = readFileSync(saveRegression({ before: after, after }, testFolder()), 'utf8').split('\n')
    expect(lines).to.include.members(['    "short": [1, 2, 3],', '    "long": ['])
  })

  const mutants: readonly Pick<Job, 'mutant' | 'depth'>[] = [
    { mutant: 'recovery passes a gap in the log' },
    { mutant: 'observers are not told that the ensemble is gone', depth: 'host' },
  ]
  for (const { mutant, depth } of mutants) {
    it(`kills the mutant with a smaller run, and again from a file: ${mutant}`, async () => {
      let shrunk: Shrunk | undefined
      // The recorded seeds come first. After a change of the core, another seed may kill the mutant.
      for (const seed of [...readKills().get(mutant!)!.seeds, ...Array.from({ length: 30 }, (_, index) => index + 1)]) {
        // Without a limit of real time, because this lane may get no processor for minutes.
        shrunk = await shrink({ seed, mutant, depth }, here, Number.POSITIVE_INFINITY)
        if (shrunk !== undefined && shrunk.before.caused.size > (depth === 'host' ? 0 : 5)) break
      }
      const { before, after } = shrunk!
      expect(after.violation!.row).to.equal(before.violation!.row)
      expect(after.caused.size).to.be.at.most(before.caused.size)
      expect(after.events).to.be.lessThan(before.events)
      const directory = testFolder()
      const again = await runJob({ ...jobOf(saveRegression(shrunk!, directory)), mutant })
      expect(again.violation).to.deep.equal(after.violation)
      expect(again.traceHash).to.equal(after.traceHash)
      expect(again.caused).to.deep.equal(after.caused)
    })
  }
})
