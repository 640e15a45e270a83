/**
 * A random run in which a minority of the clocks is wrong from its start, or steps. A member with such a clock leads
 * first. Members restart, stall, sleep and link again, one at a time. The checker compares each entry with the true
 * time (C32).
 */
import { openMap } from '../../../lib/client/shared/open-shared.ts'
import type { Client, SharedMap } from '../../../lib/index.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { HostScript } from '../scripted/host-script.ts'

const EPOCH_MS = 1_800_000_000_000
const TTL_MS = 120_000
const ERROR_MS_MAX = 30_000
/** The longest wait for a sweep, and an election. */
const SWEEP_MS = 60_000
const ROUNDS = 16

/** The write was stamped between these two true times. */
type Written = readonly [from: number, to: number]

/** The host of each voter, by id from 1. Those in capitals have the same wrong time, as from one time server. */
export const LAYOUTS = {
  'one wrong member': ['abC', 'abC', 'abcdE'],
  'most members on the wrong machine': ['abCCC', 'aabCCCC'],
  'two wrong machines of five': ['abcDE'],
} as const

export async function wrongClockRun(seed: number, layout: keyof typeof LAYOUTS): Promise<void> {
  const random = new SeededRandom(seed, 'wrong clock')
  const hosts = random.pick<string>(LAYOUTS[layout])
  const [voters, host] = [hosts.length, (id: number) => hosts[id - 1]!]
  const isWrong = (id: number) => host(id) === host(id).toUpperCase()
  const toleratedSign = random.pick([-1, 1])
  /** Two clocks that are a little wrong can move the median, and their next small error adds to that (C32). */
  const leastExponent = layout === 'two wrong machines of five' ? 4.5 : 3.5
  /** From 3 s to a year. Errors that are not outvoted have one sign, because opposite ones add up (C32). */
  const drawError = (): number => {
    const ms = Math.round(10 ** random.between(leastExponent, random.pick([5, 10.5])))
    return ms * (ms < ERROR_MS_MAX + 1000 ? toleratedSign : random.pick([-1, 1]))
  }
  let errorMs = random.withProbability(0.5) ? drawError() : 0
  const pace = (id: number) => ({ wallMs: EPOCH_MS + (isWrong(id) ? errorMs : 0), sleeps: true })
  const script = await HostScript.begin({ seed, voters, host, pace, peer: { tickMs: 2000 } })
  const members = new Map<VirtualPeer, { zk: Client<string>; map: SharedMap<unknown> }>()
  const entries = new Map<string, Written>()

  const open = async (peer: VirtualPeer): Promise<void> => {
    await script.until('all are linked', () => peer.opened!.status.members.every(({ connected }) => connected))
    const zk = await script.client(peer, { onExpiry: 'renew', sessionTimeoutMs: 40_000 })
    members.set(peer, { zk, map: await script.of(openMap(zk, '/map', { ttl: TTL_MS, wait: true })) })
  }

  const check = (): void => {
    const now = script.time.now()
    for (const [key, [from, to]] of entries) {
      const [mustLive, lateMs] = [now < from + TTL_MS - ERROR_MS_MAX, now - to - TTL_MS - ERROR_MS_MAX]
      const isStored = script.chain.now(`/map/${key}`) !== undefined
      script.demand('C32', `${key} is not deleted early`, isStored || !mustLive)
      script.demand('C32', `${key} is deleted in time`, !isStored || lateMs < SWEEP_MS)
      for (const [{ id, process }, { map }] of members) {
        if (process!.paused) continue
        script.demand('C32', `${key} does not end early at member ${id}`, map.has(key) || !mustLive)
        script.demand('C32', `${key} does not end late at member ${id}`, !map.has(key) || lateMs <= 0)
      }
    }
  }

  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 1000) {
      await script.pass(1000)
      check()
    }
  }

  const write = async (): Promise<void> => {
    const [key, from] = [`key-${entries.size}`, script.time.now()]
    await script.serving()
    await script.of(random.pick([...members.values()]).map.set(key, key))
    const to = script.time.now()
    await script.of(Promise.all([...members.values()].map(({ zk }) => zk.sync())))
    await script.pass(100)
    entries.set(key, [from, to])
  }

  const setClock = ({ process }: VirtualPeer): void =>
    process?.stepWall(Math.round(EPOCH_MS + script.time.now() + errorMs - process.clock.wall()))

  const step = async (): Promise<void> => {
    errorMs = random.withProbability(0.2) ? 0 : drawError()
    for (const peer of script.peers) if (isWrong(peer.id)) setClock(peer)
    check()
  }

  const restart = async (peer = random.pick([script.leader, ...script.peers])): Promise<void> => {
    members.delete(peer)
    if (random.withProbability(0.5)) await script.of(peer.close())
    else peer.crash(false)
    await pass(5000)
    if (random.withProbability(0.5)) await step()
    await write()
    await pass(random.below(30_000))
    const started = peer.start()
    if (isWrong(peer.id)) setClock(peer)
    await script.of(started)
    await open(peer)
  }

  /** A member loses its links, and gets those to the wrong clocks back first. */
  const relink = async (): Promise<void> => {
    const [{ id }, { network }] = [random.pick(script.peers), script.ensemble]
    for (const other of script.peers) {
      network.reset(id, other.id, 0)
      if (!isWrong(other.id)) network.block(id, other.id)
    }
    await pass(2000 + random.below(10_000))
    script.heal()
    await pass(5000)
  }

  const stall = async (): Promise<void> => {
    const { process } = random.pick(script.peers)
    if (random.withProbability(0.5)) process!.pause()
    else process!.sleep()
    await pass(random.below(70_000))
    process!.resume()
    await pass(10_000)
  }

  for (const peer of script.peers) await open(peer)
  script.reached('the member with the wrong clock leads', isWrong(script.leader.id))
  for (let round = 0; round < ROUNDS; round++) {
    await write()
    await random.pick([step, step, restart, stall, relink])()
    await pass(random.below(20_000))
  }
  await pass(TTL_MS + ERROR_MS_MAX + SWEEP_MS + 1000)
}
