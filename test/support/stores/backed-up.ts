import { expect } from 'chai'
import type { Peer } from '../../../lib/index.ts'
import { eventually } from '../until.ts'

/** Waits until the metrics of this leader say that the store has its whole tree. */
export async function backedUp(leader: Peer): Promise<void> {
  await eventually(async () =>
    expect((await leader.metrics()).vivarium_backup_age_seconds.samples[0]?.value).to.equal(0),
  )
}
