import { expect } from 'chai'
import type { Input } from '../../../../lib/core/input.ts'
import { Checkpointer } from '../../../../lib/host/log/checkpointer.ts'
import type { OperationNumber } from '../../../../lib/model/ids.ts'
import type { ReplicaChanges } from '../../../../lib/model/tree/replica-image.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

const effect = (op: number) =>
  ({ kind: 'checkpoint', op: op as OperationNumber, changes: { zxid: zxid(1, op) } as ReplicaChanges }) as const

describe('checkpointer', () => {
  const budget = { checkpointBytes: 100, uncountedBytes: 0, keptBytes: undefined, treeBytes: 0 }
  let bytes: number
  let inputs: Input[]
  let running: { resolve: () => void; reject: (error: unknown) => void }[]
  let checkpointer: Checkpointer
  let clock: VirtualClock
  /** A second passes, in which the log grows to `total` bytes. */
  const second = (total: number) => {
    bytes = total
    clock.advanceSync(1000)
  }
  beforeEach(() => {
    clock = new VirtualClock()
    bytes = 0
    budget.treeBytes = budget.uncountedBytes = 0
    inputs = []
    running = []
    checkpointer = new Checkpointer({
      clock,
      storage: {
        logBytesSinceCheckpoint: () => bytes,
        reclaimSpace: () => {},
        checkpoint: () =>
          new Promise((resolve, reject) => running.push({ resolve: () => resolve({ base: zxid(1, 0) }), reject })),
      },
      input: input => inputs.push(input),
      budget,
    })
  })

  it('requests one when the log has grown enough, and again when the core could not take it', () => {
    for (bytes = 0; bytes < 200; bytes += 10) checkpointer.review()
    expect(inputs).to.deep.equal([{ kind: 'checkpointDue' }])
    bytes = 200
    checkpointer.review()
    expect(inputs).to.have.length(2)
  })

  it('requests one later by the bytes that do not count', () => {
    budget.uncountedBytes = 50
    for (bytes = 0; bytes < 150; bytes += 10) checkpointer.review()
    expect(inputs).to.deep.equal([])
    checkpointer.review()
    expect(inputs).to.have.length(1)
  })

  it('takes a last one if the time is enough for the bytes that count', () => {
    bytes = 60 * 2 ** 20
    checkpointer.closing(5000)
    expect(inputs).to.deep.equal([])
    budget.uncountedBytes = 45 * 2 ** 20
    checkpointer.closing(5000)
    expect(inputs).to.have.length(1)
  })

  for (const [lostMib, requests] of [
    [1, 0],
    [50, 1],
  ] as const) {
    it(`requests ${requests} after a small txn has deleted ${lostMib} of 100 MiB`, () => {
      budget.treeBytes = 100 * 2 ** 20
      bytes = 1
      checkpointer.review()
      budget.treeBytes -= lostMib * 2 ** 20
      for (let n = 0; n < 5; n++) second(1)
      expect(inputs).to.have.length(requests)
    })
  }

  it('requests one after a sixteenth of that, once the log has been quiet for a second', () => {
    bytes = 6
    checkpointer.review()
    expect(clock.pending, 'too little').to.equal(0)
    bytes = 7
    checkpointer.review()
    checkpointer.review()
    second(8)
    expect([inputs, clock.pending], 'still growing').to.deep.equal([[], 1])
    second(8)
    expect([inputs, clock.pending]).to.deep.equal([[{ kind: 'checkpointDue' }], 0])
    checkpointer.review()
    expect([inputs.length, clock.pending], 'asked already').to.deep.equal([1, 0])
  })

  it('leaves no timer when it stops', async () => {
    bytes = 50
    checkpointer.review()
    await checkpointer.stop()
    expect(clock.pending).to.equal(0)
  })

  it('runs one at a time, reports each, and requests none meanwhile', async () => {
    checkpointer.submit(effect(1))
    checkpointer.submit(effect(2))
    bytes = 1000
    checkpointer.review()
    expect(running).to.have.length(1)
    running[0]!.resolve()
    await settled()
    expect(running).to.have.length(2)
    running[1]!.resolve()
    await settled()
    const reported = [1, 2].map(op => ({ kind: 'checkpointed', op, zxid: zxid(1, op), base: zxid(1, 0) }))
    expect(inputs, 'and asks for the log that came meanwhile').to.deep.equal([...reported, { kind: 'checkpointDue' }])
  })

  it('D2: reports a failure as a storage failure', async () => {
    checkpointer.submit(effect(1))
    running[0]!.reject(new Error('EIO'))
    await settled()
    expect(inputs).to.deep.equal([{ kind: 'storageFailed', code: 'STORAGE_FAILED', reason: 'EIO' }])
    checkpointer.submit(effect(2))
    expect(running).to.have.length(1)
  })

  it('waits for the checkpoint in flight when it stops, and does not report it', async () => {
    checkpointer.submit(effect(1))
    const stopped = checkpointer.stop()
    running[0]!.resolve()
    await stopped
    expect(inputs).to.deep.equal([])
  })

  describe('when the peer closes', () => {
    const MIB = 1024 * 1024

    it('requests one, unless the log is short or the time is', () => {
      bytes = MIB - 1
      checkpointer.closing(5000)
      bytes = MIB
      checkpointer.closing(100)
      expect(inputs).to.deep.equal([])
      checkpointer.closing(5000)
      expect(inputs).to.deep.equal([{ kind: 'checkpointDue' }])
    })

    const stopWithOneQueued = () => {
      bytes = MIB
      checkpointer.submit(effect(1))
      checkpointer.closing(5000)
      checkpointer.submit(effect(2))
      return checkpointer.stop()
    }

    it('writes it after the one in flight, and stops only then', async () => {
      const stopped = stopWithOneQueued().then(() => 'stopped')
      running[0]!.resolve()
      expect(await Promise.race([stopped, settled()])).to.not.equal('stopped')
      running[1]!.resolve()
      await stopped
    })

    it('Z27: does not write it after one that has failed', async () => {
      const stopped = stopWithOneQueued()
      running[0]!.reject(new Error('EIO'))
      await settled()
      expect(running).to.have.length(1)
      await stopped
    })
  })

  describe('when one is wanted at once', () => {
    it('requests it, and resolves when a checkpoint that began afterwards is durable', async () => {
      checkpointer.submit(effect(1))
      let taken = false
      const waits = checkpointer.take().then(() => {
        taken = true
      })
      expect(inputs).to.deep.equal([{ kind: 'checkpointDue' }])
      running[0]!.resolve()
      await settled()
      expect(taken).to.equal(false)
      checkpointer.submit(effect(2))
      running[1]!.resolve()
      await waits
    })

    it('rejects when there will be none: the peer stops, or has stopped, or the disk has failed', async () => {
      const codeOf = (taken: Promise<void>) =>
        taken.then(
          () => 'taken',
          (error: { code: string }) => error.code,
        )
      const [asked, begun] = [codeOf(checkpointer.take()), codeOf(checkpointer.take())]
      checkpointer.submit(effect(1))
      const late = codeOf(checkpointer.take())
      running[0]!.reject(new Error('EIO'))
      expect(await Promise.all([asked, begun, late, codeOf(checkpointer.take())])).to.deep.equal(
        Array(4).fill('CLOSED'),
      )
    })

    it('rejects when the peer stops meanwhile', async () => {
      const taken = checkpointer.take().catch((error: { code: string }) => error.code)
      await checkpointer.stop()
      expect(await taken).to.equal('CLOSED')
    })
  })
})
