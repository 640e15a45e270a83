/** Faults that last or recur. Progress and the number of elections are checked while they do (L12, L16). */
import type { Client } from '../../../lib/client/client.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { type Bug, plays } from '../scripted/played.ts'
import * as bugs from './detector-bugs.ts'
import { blocked, frozen, repeated, slowLinks } from './member-faults.ts'
import { Outage, type OutageOptions } from './outage.ts'
import { WORST_MS } from './silent-leader.ts'
import { describeSetting, type Size, seedsUpTo, settings } from './size.ts'

const THREE = { seed: 1, voters: 3, observers: 0, writers: 'all', writePauseMs: 1000 } as const
/** It takes this many until a quorum has seen two leaders return. */
const FIRST_ELECTIONS = 4
const MEGABYTE = 1_000_000

export function lasting(size: Size): void {
  recurringBlocks(size)
  largeWrites(size)
  slowCatchUps()
}

/** Each member blocks in turn. Returns the function that ends it. */
function blockInTurn(outage: Outage, blockMs: number, everyMs: number): () => void {
  const { script, random } = outage
  const ends: (() => void)[] = []
  const rhythm = { lastsMs: () => blockMs, restsMs: () => (everyMs - blockMs) * random.between(0.95, 1.05) }
  for (const [index, member] of script.peers.entries())
    script.time.after((index * everyMs) / script.peers.length, () =>
      ends.push(repeated(outage, () => blocked(outage, member), rhythm)),
    )
  return () => {
    for (const end of ends) end()
  }
}

/** The leader freezes for good. */
async function failsOver(outage: Outage, limitMs: number): Promise<void> {
  const { script, leader, now } = outage
  frozen(outage, leader)
  await script.of(outage.beside(leader)[0]!.write())
  script.demand('L10', `the next write takes ${outage.now - now} ms`, outage.now - now <= limitMs)
  await outage.loseNothing(outage.beside(leader))
}

function recurringBlocks({ crossed, seeds, noiseMs }: Size): void {
  const minutes = Math.min(noiseMs / 60_000, 5)

  describe('L16: writes go on, and elections stop, while every application blocks', () => {
    const rhythms = [
      { blockMs: 500, everyMs: 3000 },
      { blockMs: 2000, everyMs: 10_000 },
      { blockMs: 200, everyMs: 1000 },
      { blockMs: 1000, everyMs: 4000 },
      { blockMs: 2000, everyMs: 5000 },
    ].slice(0, crossed ? undefined : 2)
    for (const setting of crossed ? [settings[0]!, settings[4]!] : [settings[0]!])
      for (const { blockMs, everyMs } of rhythms)
        plays(
          `for ${blockMs} ms every ${everyMs} ms: ${describeSetting(setting)}`,
          async () => {
            for (const seed of seedsUpTo(seeds)) {
              const outage = await Outage.begin({ seed, ...setting, writePauseMs: 500 })
              const { script, elections } = outage
              blockInTurn(outage, blockMs, everyMs)
              for (const until = outage.now + minutes * 60_000; outage.now < until; await script.pass(2000)) {
                const ms = await outage.msUntilWrites()
                // The write in flight and the next one may each wait for their member, the leader and a follower.
                script.demand('L16', `the next write ends after ${ms} ms`, ms <= 6 * blockMs + WORST_MS)
              }
              script.demand('L16', `${elections.length} elections`, elections.length <= FIRST_ELECTIONS + minutes)
              await outage.loseNothing(outage.applications)
            }
          },
          ...(setting === settings[0] && everyMs === 10_000 ? [bugs.returnsTeachNothing] : []),
        )

    it('and a frozen leader is replaced within 6 s, and 3 min after the last block within 0.5 s', async () => {
      for (const [calmMs, limitMs] of [
        [0, 6000],
        [180_000, 500],
      ] as const) {
        const outage = await Outage.begin({ ...THREE, writePauseMs: 2000 })
        const { script } = outage
        const end = blockInTurn(outage, 2000, 6000)
        await script.pass(30_000)
        end()
        await outage.caughtUp(6000)
        await script.pass(calmMs)
        await failsOver(outage, limitMs)
      }
    })
  })

  describe('L10: after two leaders have paused for 3 s', () => {
    async function afterPauses(): Promise<Outage> {
      const outage = await Outage.begin({ ...THREE, writePauseMs: 100 })
      for (const _ of [1, 2]) {
        const resume = frozen(outage, outage.leader)
        await outage.script.pass(3000)
        resume()
        await outage.caughtUp(1000)
      }
      return outage
    }

    // The figures are those of this seed. The bound for all seeds is in the test of a frozen leader above.
    for (const [calmMs, ms] of [
      [0, 4800],
      [60_000, 1400],
      [120_000, 500],
    ] as const)
      it(`a failover ${calmMs} ms later takes about ${ms} ms @recorded`, async () => {
        const outage = await afterPauses()
        await outage.script.pass(calmMs)
        const { leader } = outage
        frozen(outage, leader)
        const tookMs = await outage.msUntilWrites(leader)
        outage.script.demand('L10', `it takes ${tookMs} ms`, Math.abs(tookMs - ms) <= 200)
      })

    it('a leader that crashes is replaced at once', async () => {
      const outage = await afterPauses()
      const { leader } = outage
      leader.crash(false)
      const tookMs = await outage.msUntilWrites(leader)
      outage.script.demand('L10', `it takes ${tookMs} ms`, tookMs <= 500)
    })
  })

  describe('health() names repeated elections', () => {
    const reporters = ({ script }: Outage) =>
      script.peers.filter(({ opened }) => opened!.health().causes.some(({ code }) => code === 'repeated-elections'))

    it('from the third one, at every member, for five minutes', async () => {
      const outage = await Outage.begin({ ...THREE, writers: 'none' })
      const { script, elections } = outage
      for (const round of [1, 2, 3]) {
        script.equal('L16', 'the members that report', reporters(outage).length, 0)
        const wake = blocked(outage, outage.leader)
        await script.until('another member leads', () => elections.length === round)
        wake()
        await outage.caughtUp(6000)
      }
      script.equal('L16', 'the members that report', reporters(outage).length, 3)
      script.demand('L16', 'it is a warning', outage.leader.opened!.health().ok)
      await script.pass(300_000)
      script.equal('L16', 'the members that still report', reporters(outage).length, 0)
    })

    it('but not those of a rolling restart', async () => {
      const outage = await Outage.begin({ ...THREE, voters: 5, writers: 'none' })
      const { script, elections } = outage
      for (const round of [1, 2, 3, 4]) {
        const { leader } = outage
        await script.of(leader.close())
        await script.until('another member leads', () => elections.length >= round)
        await script.of(leader.start())
        await script.serving()
      }
      script.equal('L16', 'the members that report', reporters(outage).length, 0)
    })
  })
}

/** Creates `count` znodes of `bytes` each, all at once. */
function createAll(zk: Client<string>, name: string, count: number, bytes: number): Promise<unknown> {
  const paths = Array.from({ length: count }, (_, index) => `/${name}-${index}`)
  return Promise.all(paths.map(path => zk.create(path, path.padEnd(bytes), { timeout: 60_000 })))
}

function largeWrites({ crossed }: Size): void {
  const sources = {
    'the leader': ({ leader }: Outage) => [leader],
    'both followers': ({ followers }: Outage) => followers,
    'all members': ({ script }: Outage) => script.peers,
  }
  type Row = readonly [megabits: number, count: number, bytes: number, source: keyof typeof sources, bug?: Bug]
  const rows: readonly Row[] = [
    [2, 1, MEGABYTE, 'the leader', bugs.onlyMessagesCount],
    [4, 1, MEGABYTE, 'both followers', bugs.receiverSaysNothing],
    [2, 40, MEGABYTE / 10, 'the leader', bugs.limitIgnoresTheLink],
    ...(crossed
      ? (Object.keys(sources) as (keyof typeof sources)[]).flatMap((source): Row[] => [
          [10, 15, MEGABYTE, source],
          [2, 300, 10_000, source],
        ])
      : []),
  ]

  describe('L12: large writes on slow links cost no election, session or warning, and delay no later failover', () => {
    for (const [megabits, count, bytes, source, bug] of rows)
      plays(
        `${count} × ${bytes} bytes from ${source}, at ${megabits} Mbit/s`,
        async () => {
          const outage = await Outage.begin(THREE)
          const { script } = outage
          const clients: Client<string>[] = []
          for (const member of sources[source](outage))
            clients.push(await script.client(member, { sessionTimeoutMs: 10_000 }))
          slowLinks(outage, megabits)
          let outcome: string | undefined
          Promise.all(clients.map((zk, index) => createAll(zk, `${index}`, count, bytes))).then(
            () => (outcome = 'written'),
            error => (outcome = `${error}`),
          )
          for (; outcome === undefined; await script.pass(500)) {
            script.equal('L12', 'the members that have left their leader', [...outage.left], [])
            const warnings = script.peers.flatMap(({ opened }) => opened!.health().reasons)
            script.equal('L12', 'the warnings', warnings, [])
          }
          script.equal('L12', 'the outcome', outcome, 'written')
          await outage.caughtUp(5000)
          await failsOver(outage, 500)
        },
        ...(bug ? [bug] : []),
      )
  })
}

function slowCatchUps(): void {
  /** A follower misses 2 MB. It returns when the other one is gone, and at 0.5 Mbit/s each znode takes 16 s. */
  async function catchesUp(options: Partial<OutageOptions>, by: 'snapshotBegin' | 'diff'): Promise<void> {
    const outage = await Outage.begin({ ...THREE, writers: 'none', ...options })
    const { script, leader } = outage
    const [late, other] = outage.followers as [VirtualPeer, VirtualPeer]
    late.crash(false)
    await script.of(createAll(await script.client(leader), 'missed', 2, MEGABYTE))
    await script.pass(1000)
    other.crash(false)
    await script.until('the leader has no quorum', () => leader.opened!.status.role === 'looking')
    slowLinks(outage, 0.5)
    const attempts: string[] = []
    script.listen((_peer, input) => {
      if (input.kind === 'message' && ['snapshotBegin', 'diff'].includes(input.message.kind))
        attempts.push(input.message.kind)
    })
    await script.of(late.start())
    await script.soon('L1', 'both serve', () => script.ensemble.running.every(each => each.opened!.status.serving))
    script.equal('L1', 'the transfers', attempts, [by])
  }

  describe('L1: a transfer that a quorum needs outlasts initLimitTicks at its first attempt', () => {
    plays('by DIFF', () => catchesUp({}, 'diff'), bugs.receiverSaysNothing)
    plays(
      'by a snapshot',
      () => catchesUp({ peer: { checkpointLogBytes: 1024, logBytesKept: 0 } }, 'snapshotBegin'),
      bugs.onlyMessagesCount,
    )
  })
}
