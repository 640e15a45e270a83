/** Leaders change every 2 s for as long as a test lasts. What a leader waits for must still end. */

import { protocolOptions } from '../../../lib/core/protocol-options.ts'
import { AgeRelay } from '../../../lib/core/zab/age-relay.ts'
import { Learner } from '../../../lib/core/zab/learner.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import type { VirtualEnsembleOptions } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { HostScript } from '../scripted/host-script.ts'
import { type Bug, plays } from '../scripted/played.ts'

const TERM_MS = 2000
const TIMEOUT_MS = 10_000
const OBSERVER = 4

type Depose = (script: HostScript, leader: VirtualPeer) => void

const resetLinks: Depose = ({ ensemble: { voters, network }, time }, { id }) => {
  for (const voter of voters.filter(each => each !== id)) {
    network.block(id, voter)
    network.block(voter, id)
    network.reset(id, voter, 0)
    time.after(400, () => {
      network.unblock(id, voter)
      network.unblock(voter, id)
    })
  }
}

const crash: Depose = ({ time }, leader) => {
  leader.crash(false)
  time.after(300, () => void leader.start())
}

function begin(peer: VirtualEnsembleOptions['peer'] = {}): Promise<HostScript> {
  return HostScript.begin({ observers: 1, peer: { tickMs: protocolOptions().tickMs, ...peer } })
}

/** Demands that the condition comes to hold while the leaders keep changing. */
async function amidElections(script: HostScript, depose: Depose, limitMs: number, row: string, holds: () => boolean) {
  const epochs = new Set<number>()
  let ms = 0
  for (; ms < limitMs && !holds(); ms += TERM_MS) {
    epochs.add(script.leader.opened!.status.epoch)
    depose(script, script.leader)
    await script.pass(TERM_MS)
  }
  script.demand(row, `it ends within ${limitMs} ms of elections`, holds())
  script.reached('each term had a leader of its own', epochs.size === ms / TERM_MS)
  return ms
}

const inheritsNothing: Bug = {
  name: 'a new leader gives every session its whole timeout',
  rows: ['S3'],
  apply: () => replaceMethod(AgeRelay.prototype, 'inheritedMs', () => () => 0),
}

const dropsSnapshot: Bug = {
  name: 'a learner gives up its snapshot at an election',
  rows: ['L18'],
  apply: () => replaceMethod(Learner.prototype, 'leaveAfterSnapshot', () => Learner.prototype.leave),
}

describe('while leaders change every 2 s', function () {
  this.timeout(60_000)

  for (const [how, depose] of [
    ['their links break', resetLinks],
    ['they crash', crash],
  ] as const) {
    plays(
      `S3, S9: the lock of a dead holder becomes free, and a living holder keeps its own, as ${how}`,
      async () => {
        const script = await HostScript.begin({ observers: 2, peer: { tickMs: protocolOptions().tickMs } })
        const acquire = async (id: number, path: string) =>
          script.of(
            new Lock(await script.client(script.peer(id), { sessionTimeoutMs: TIMEOUT_MS }), path, {
              name: path,
            }).acquire(),
          )
        await acquire(OBSERVER, '/dead')
        const living = await acquire(OBSERVER + 1, '/living')
        script.peer(OBSERVER).crash(true)
        const isFree = () => [...script.chain.ref.sessions.all()].length < 2
        const ms = await amidElections(script, depose, 3 * TIMEOUT_MS, 'S3', isFree)
        script.demand('S2', 'the session had its timeout', ms > TIMEOUT_MS)
        script.demand('S9', 'the living holder has its lease', !living.signal.aborted)
      },
      inheritsNothing,
    )
  }

  it('L18: unused containers and TTL znodes are deleted', async () => {
    const script = await begin()
    const zk = await script.client(script.peer(OBSERVER))
    await script.of(new Lock(zk, '/lock').run(() => undefined))
    await script.of(zk.create('/ttl', '', { ttl: 5000 }))
    const areGone = () => ['/lock', '/ttl'].every(path => script.chain.now(path) === undefined)
    script.reached('both exist', !areGone())
    await amidElections(script, resetLinks, 10_000, 'L18', areGone)
  })

  plays(
    'L18: a snapshot arrives that takes as long as five leaders last',
    async () => {
      const script = await begin({ checkpointLogBytes: 65_536, logEntriesKept: 10 })
      const { network, voters } = script.ensemble
      const late = script.peer(OBSERVER)
      late.crash(false)
      const zk = await script.client(script.leader)
      for (let n = 0; n < 100; n++) await script.of(zk.create(`/${n}`, `${n}`.padEnd(50_000, 'x')))
      for (const voter of voters) network.narrow(voter, late.id, { bytes: 5000, everyMs: 10 })
      await script.of(late.start())
      const hasAll = () => late.host!.core.replica.tree.get('/99') !== undefined
      const ms = await amidElections(script, resetLinks, 20_000, 'L18', hasAll)
      script.reached('the snapshot outlasts several leaders', ms >= 4 * TERM_MS)
    },
    dropsSnapshot,
  )
})
