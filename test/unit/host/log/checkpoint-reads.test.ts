import { expect } from 'chai'
import { Replica } from '../../../../lib/core/replica.ts'
import { CheckpointReads, DamagedCheckpoint } from '../../../../lib/host/log/checkpoint-reads.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import type { SnapshotReader } from '../../../../lib/storage/storage.ts'
import { Heard, rejectionOf } from '../../../support/refusal.ts'

async function readAll({ chunks }: SnapshotReader): Promise<void> {
  for await (const _ of chunks);
}

/** The checkpoint on disk is damaged, and a first read has found that. */
async function afterDamage(replica: () => Replica, checkpoint: () => Promise<void>): Promise<CheckpointReads> {
  async function* garbled() {
    yield Uint8Array.of(255)
  }
  const onDisk = { zxid: ZERO, time: 0, digest: Replica.empty().digest, close: async () => {} }
  const reads = new CheckpointReads({
    storage: { readSnapshot: async () => ({ ...onDisk, chunks: garbled() }) },
    inMemory: false,
    replica,
    checkpoint,
    clock: { afterLoop: queueMicrotask },
    logger: new Heard(),
    recentEvents: { checkpointDamaged() {}, checkpointRepaired() {} },
    input() {},
  })
  expect(await rejectionOf(readAll(await reads.readSnapshot()))).to.be.instanceOf(DamagedCheckpoint)
  return reads
}

function replicaAt(counter: number): Replica {
  const { tree, sessions } = Replica.empty()
  return new Replica(tree, sessions, { epoch: 1, counter }, 0)
}

describe('a read of the tree in memory, in place of a damaged checkpoint', () => {
  it('Z30: is never ahead of the durable log, also while further txns are applied', async () => {
    let [applied, durable] = [7, 5]
    async function checkpoint(): Promise<void> {
      const taken = applied++
      await new Promise(setImmediate)
      durable = taken
    }
    const reads = await afterDamage(() => replicaAt(applied), checkpoint)
    const { zxid } = await reads.readSnapshot()
    expect([zxid.counter, durable, applied]).to.deep.equal([7, 7, 8])
  })

  it('fails if that state cannot be made durable', async () => {
    const failure = new Error('the disk has failed')
    const reads = await afterDamage(Replica.empty, () => Promise.reject(failure))
    expect(await rejectionOf(reads.readSnapshot())).to.equal(failure)
  })
})
