/** A TTL znode ends although no process lives as long as its TTL, and neither a clock nor a stop ends it early. */
import { LifetimeAges } from '../../../lib/core/tree/lifetime-ages.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { HostScript } from '../scripted/host-script.ts'
import { type Bug, plays } from '../scripted/played.ts'

const MINUTE_MS = 60_000
const TTL_MS = 4 * MINUTE_MS

async function withToken(): Promise<HostScript> {
  const script = await HostScript.begin({ peer: { tickMs: 2000, containerCheckIntervalMs: 5000 } })
  const zk = await script.client(script.leader)
  await script.of(zk.create('/token', '', { ttl: TTL_MS }))
  await script.of(zk.close())
  return script
}

const exists = ({ chain }: HostScript) => chain.now('/token') !== undefined

async function rollOut(script: HostScript, started = (_peer: VirtualPeer) => {}): Promise<void> {
  for (const peer of script.peers) {
    peer.crash(false)
    await script.of(peer.start())
    started(peer)
    await script.serving()
  }
}

const restartRenews: Bug = {
  name: 'a restart renews a TTL',
  rows: ['L18'],
  apply: () => replaceMethod(LifetimeAges.prototype, 'serves', () => () => undefined),
}

describe('a TTL znode from before the processes of all members', function () {
  this.timeout(60_000)

  plays(
    'L18: ends five minutes after its TTL, in spite of rollouts',
    async () => {
      const script = await withToken()
      for (let round = 0; round < 3; round++) {
        await rollOut(script)
        await script.pass(170_000)
      }
      script.demand('C10', 'it outlasts the skew of clocks', exists(script))
      await script.soon('L18', 'it is deleted', () => !exists(script), 40_000)
    },
    restartRenews,
  )

  it('C10: outlasts a step of each clock, also before the member serves', async () => {
    const script = await withToken()
    await rollOut(script, peer => {
      script.reached('it does not serve yet', !peer.opened!.status.serving)
      peer.process!.stepWall(100 * TTL_MS)
    })
    await script.pass(2 * MINUTE_MS)
    script.demand('C10', 'it exists', exists(script))
  })

  it('C10: outlasts a clock that is ahead at the start, and is then corrected', async () => {
    const script = await withToken()
    for (const peer of script.peers) peer.crash(false)
    for (const peer of script.peers) {
      const started = peer.start()
      peer.process!.stepWall(100 * TTL_MS)
      await script.of(started)
    }
    await script.serving()
    for (const peer of script.peers) peer.process!.stepWall(-100 * TTL_MS)
    await script.pass(2 * MINUTE_MS)
    script.demand('C10', 'it exists', exists(script))
  })

  it('C10: has a minute after a long stop of all, also through an election', async () => {
    const script = await withToken()
    for (const peer of script.peers) peer.crash(false)
    await script.pass(100 * TTL_MS)
    await script.start()
    await script.pass(30_000)
    script.leader.crash(false)
    await script.pass(28_000)
    script.demand('C10', 'its holder could still renew it', exists(script))
    await script.soon('L18', 'it is deleted', () => !exists(script), 10_000)
  })
})
