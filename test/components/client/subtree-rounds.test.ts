/** Calls that read a whole subtree must not take a round trip for each znode. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Requests } from '../../../lib/client/calls/requests.ts'
import { json, op, Peer, syncFolder } from '../../../lib/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { upTo } from '../../support/peers/observations.ts'
import { testFolder } from '../../support/temporary-folders.ts'

/** How often a read begins while none is in flight. */
async function roundsOfReads(work: () => Promise<unknown>): Promise<number> {
  let [rounds, inFlight] = [0, 0]
  const counted = <Read extends (...args: never[]) => Promise<unknown>>(read: Read) =>
    function (this: Requests, ...args: never[]) {
      if (inFlight++ === 0) rounds++
      return read.apply(this, args).finally(() => inFlight--)
    } as Read
  const restores = (['get', 'children'] as const).map(name => replaceMethod(Requests.prototype, name, counted))
  try {
    await work()
    return rounds
  } finally {
    for (const restore of restores) restore()
  }
}

describe('the reads of a subtree', () => {
  let peer: Peer
  beforeEach(async () => {
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
  })
  afterEach(() => peer.close())

  it('share round trips in a recursive delete', async () => {
    const zk = await peer.client()
    const paths = upTo(150).flatMap(n => [`/a/${n}`, `/a/${n}/b`])
    await zk.multi(['/a', ...paths].map(path => op.create<Uint8Array>(path)))
    expect(await roundsOfReads(() => zk.delete('/a', { recursive: true }))).to.be.within(3, 5)
    expect(await zk.exists('/a')).to.equal(undefined)
  })

  for (const [pendingCallsMax, roundsMax] of [
    [undefined, 15],
    [8, 210],
  ] as const)
    it(`take at most ${roundsMax} round trips in a sync of 100 files, with pendingCallsMax ${pendingCallsMax}`, async () => {
      const [zk, folder] = [await peer.client({ codec: json, pendingCallsMax }), testFolder()]
      for (const n of upTo(100)) writeFileSync(join(folder, `${n}.json`), `${n}`)
      const sync = () => syncFolder(zk, folder, '/config', { once: true, settleMs: 1 })
      expect((await sync()).changes).to.have.length(100)
      const rounds = await roundsOfReads(async () => expect((await sync()).changes).to.deep.equal([]))
      expect(rounds).to.be.within(3, roundsMax)
    })
})
