/**
 * A leader that is replaced long before `syncLimitTicks`, with default options. Peer 3 leads at first, and observer 4
 * stays with it when both are cut off in silence.
 */
import { Confirmation } from '../../../../lib/core/pipeline/confirmation.ts'
import { RequestPipeline } from '../../../../lib/core/pipeline/request-pipeline.ts'
import { type ProtocolOptions, protocolOptions } from '../../../../lib/core/protocol-options.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { SimulatedPeer } from '../../world/simulated-peer.ts'
import { latePongsCount } from '../election-bugs.ts'
import { type Bug, mutant, plays } from '../played.ts'
import { Script } from '../script.ts'

const { tickMs, syncLimitTicks } = protocolOptions()
const TIMEOUT_MS = 10_000

function begin(): Script {
  return Script.begin(3, { observers: 1, protocol: protocolOptions() })
}

function embeddedAt(script: Script, id: number, timeoutMs = TIMEOUT_MS) {
  const client = script.world.client({ embedded: true, timeoutMs, keepsCounting: true })
  client.attach(script.peer(id))
  return client
}

/** Returns when another peer leads, and has made a write. */
function depose(script: Script): void {
  const writer = script.client(1)
  const { network } = script.world
  for (const a of [1, 2] as PeerId[])
    for (const b of [3, 4] as PeerId[]) {
      network.block(a, b)
      network.block(b, a)
    }
  script.answered(writer.write('/new'))
  script.reached('3 believes that it leads', script.leader !== 3 && script.status(3).serving)
}

/** These peers have other timing, and only they know of the difference. */
function beginWithTiming(ids: readonly number[], timing: Partial<ProtocolOptions> & { tickMs: number }): Script {
  const script = new Script(3, { observers: 1, protocol: protocolOptions() })
  for (const id of ids) Object.assign(script.peer(id).options, { protocol: { ...script.world.protocol, ...timing } })
  for (const peer of script.world.peers.values()) peer.start()
  const ticks = { shortestTickMs: Math.min(tickMs, timing.tickMs), longestTickMs: Math.max(tickMs, timing.tickMs) }
  for (const id of ids) script.peer(id).receive({ kind: 'memberLimits', limits: { ...protocolOptions(), ...ticks } })
  script.all('serve at first', ({ core }) => core!.status.serving)
  script.reached('3 leads', script.leader === 3)
  return script
}

const ownTickOnly: Bug = {
  name: 'a leader assumes its own tickMs of all members',
  rows: ['S15'],
  apply: () =>
    replaceMethod(SimulatedPeer.prototype, 'receive', receive => {
      return function (this: SimulatedPeer, input) {
        if (input.kind !== 'memberLimits') receive.call(this, input)
      }
    }),
}

const syncConfirms: Bug = {
  name: 'a peer that has stalled takes a synchronisation for a confirmation',
  rows: ['C20'],
  apply: () =>
    replaceMethod(RequestPipeline.prototype, 'resume', resume => {
      return function (this: RequestPipeline, ...args: Parameters<typeof resume>) {
        Object.assign(this.attachments, { confirmation: new Confirmation() })
        resume.apply(this, args)
      }
    }),
}

describe('a leader that is replaced early', () => {
  for (const isLooking of [false, true])
    plays(
      `C20: confirms no learner by synchronising it, after a stall ${isLooking ? 'in an election' : 'as learner'}`,
      () => {
        const script = begin()
        const reader = script.client(4)
        depose(script)
        if (!isLooking) script.peer(4).pause()
        script.reset(4, 3)
        if (isLooking) script.until('4 looks for a leader', () => script.status(4).role === 'looking')
        script.peer(4).pause()
        script.run(tickMs / 2)
        script.peer(4).resume()
        script.until('4 has synchronised with 3', () => script.status(4).phase === 'broadcast')
        const read = reader.call({ kind: 'exists', path: '/new', watch: false })
        script.run(tickMs / 2)
        script.reached('3 still believes that it leads', script.status(3).serving && script.status(4).leader === 3)
        script.demand('C20', 'the read waits', read.outcome?.kind !== 'answered')
        script.end()
      },
      syncConfirms,
    )

  for (const [which, ids, timing] of [
    ['it has a longer tick', [3], { tickMs: 12_000 }],
    ['its successor has a shorter tick', [1, 2], { tickMs: 100, syncLimitTicks: 100, initLimitTicks: 200 }],
  ] as const)
    plays(
      `S15: lets its leases end first, also if ${which}`,
      () => {
        const script = beginWithTiming(ids, timing)
        const client = embeddedAt(script, 4, 40_000)
        script.until('it is attached', () => client.attached)
        script.run(tickMs)
        const { id } = client.session!
        const ping = script.holdLink(3, 4, ['ping'])
        script.until('a ping waits', () => ping.waiting)
        script.run(20)
        depose(script)
        script.run(0.75 * tickMs)
        ping.release()
        script.soon('S3', 'the session expires', () => !script.ledger.ref.sessions.has(id), 50_000)
      },
      ownTickOnly,
    )

  plays(
    'S15: renews no lease past the deadline of its successor, also not from a late pong',
    () => {
      const script = begin()
      const clients = [3, 4].map(id => embeddedAt(script, id))
      script.until('both are attached', () => clients.every(({ attached }) => attached))
      const sessions = clients.map(({ session }) => session!.id)
      const ping = script.holdLink(3, 4, ['ping'])
      script.until('a ping waits', () => ping.waiting)
      // The voters answer that ping before they are cut off, and the observer long after.
      script.run(20)
      depose(script)
      script.run(2 * tickMs)
      ping.release()
      script.soon('S3', 'both sessions expire', () => sessions.every(id => !script.ledger.ref.sessions.has(id)))
      script.end()
    },
    latePongsCount,
    mutant('a leader renews its own leases without a quorum'),
  )

  plays(
    'Z33: answers reads until syncLimitTicks, and no write, sync or attachment',
    () => {
      const script = begin()
      const clients = [3, 4].map(id => ({
        reads: script.client(id),
        syncs: script.client(id),
        writes: script.client(id),
      }))
      const moving = script.client(4)
      depose(script)
      const reads = clients.map(({ reads }) => reads.call({ kind: 'exists', path: '/new', watch: false }))
      const calls = clients.flatMap(({ syncs, writes }) => [syncs.call({ kind: 'sync', path: '/' }), writes.write()])
      moving.attach(script.peer(3))
      script.run(tickMs)
      const stale = reads.every(({ outcome }) => outcome?.kind === 'answered' && outcome.response.kind === 'error')
      script.reached('the reads are stale', stale)
      const stopped = () => [3, 4].every(id => !script.status(id).serving)
      script.soon('Z24', 'both stop serving', stopped, syncLimitTicks * tickMs)
      script.demand(
        'Z33',
        'nothing else is answered',
        calls.every(({ outcome }) => outcome?.kind !== 'answered'),
      )
      script.demand('Z33', 'no session is resumed', !moving.attached)
      script.end()
    },
    mutant('a leader takes an earlier ping as proof that it still leads'),
  )
})
