/**
 * The simulation at the depth of hosts, codec, clients and observables. This file runs a few seeds, `npm run simulate`
 * more.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { WITH_SEED_OFFSET } from '../../support/children.ts'
import { hostRun } from './host-run.ts'
import {
  asBefore,
  type HostScenarioChange,
  leaderless,
  renewing,
  snapshots,
  somebodies,
  starting,
} from './host-scenario.ts'

describe('simulation of hosts and clients', function () {
  this.timeout(120_000)

  /** The gate runs the first seed. */
  function holds(title: string, seeds: readonly number[], scenario?: HostScenarioChange): void {
    for (const [index, seed] of seeds.entries())
      it(`${title}: seed ${seed}${index === 0 ? '' : ' @long'}`, async () => {
        const { violation } = await hostRun(seed, { scenario })
        expect(violation && `${violation.row}: ${violation.message}`).to.equal(undefined)
      })
  }

  holds('holds', [1, 2, 4, 3, 5])
  holds('holds when members come back to snapshots', [1, 2], snapshots)
  holds('C1, C5, W7: holds with authenticated applications', [1, 2], somebodies)
  holds('C15: holds with local sessions and read-only applications', [1, 2], leaderless)
  holds('S11, S12: holds with clients that renew their sessions', [1, 2], renewing)
  holds('C27: holds with clients that start without a quorum', [1, 2], starting)
  holds('C10, L2: holds with containers and TTL znodes', [1, 2], { ...asBefore, lifetimes: true })
  holds('C18: holds with transactions', [1, 2], { ...asBefore, transfers: true })
  holds('O4, O5: holds with traced calls', [1, 2], { traced: true })

  it('R4: runs the same way in another process @long', async () => {
    const { traceHash } = await hostRun(7)
    const program = join(root, 'test', 'simulation', 'simulate.ts')
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [WITH_SEED_OFFSET, program, '--depth', 'host', '--seed', '7'],
      { cwd: root },
    )
    expect(/trace hash (\w+)/.exec(stdout)?.[1]).to.equal(traceHash)
    expect((await hostRun(8)).traceHash).to.not.equal(traceHash)
  })
})
