/**
 * Callers of a map whose entries expire, in processes with wrong clocks. They renew a few keys, and take codes once.
 * C31: no caller gets an entry that has expired by its clock, and none is swept before its time by the leader's.
 * After a clock has stepped, `mtime` may be in the future. An entry may then go once it has existed for its `ttl`.
 */
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { openMap } from '../../../../lib/client/shared/open-shared.ts'
import type { SharedMap } from '../../../../lib/client/shared/shared-map.ts'
import type { Clock } from '../../../../lib/platform/clock.ts'
import { Violation } from '../../checkers/violation.ts'
import type { ZnodeState } from '../../host/checkers/chain.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

interface Entry {
  readonly id: number
  readonly until?: number
}

const MAP = '/expiring'
const TTL_MS = 400
/** By how much the monotonic clock of a process may be fast. */
const DRIFT = 0.01
const SWEEP_WAIT_MS = 100
const KEYS = 20
const LIMITS = { timeout: 3000 }
const CODES = ['CONNECTION_LOSS', 'SESSION_EXPIRED', 'SESSION_MOVED', 'OVERLOADED']

const entryOf = ({ value }: ZnodeState): Entry => JSON.parse(value)
const endOf = (znode: ZnodeState) => Math.min(znode.stat.mtime + TTL_MS, entryOf(znode).until ?? Number.MAX_VALUE)
/** It is not the machine's time if most clocks outvote that (C32). */
const wallOf = ({ zk }: Life): number => (internalsOf(zk).clock as Clock).wall()

function check(holds: boolean, what: string): void {
  if (!holds) throw new Violation('C31', what)
}

export const expiringMapTrial: MakeTrial = ({ chain, random, now, clocksAgree }) => {
  /** Of each committed entry, by its id. */
  const ends = new Map<number, number>()
  /** By path, the world's time of the last commit. */
  const writtenAt = new Map<string, number>()
  const codes: number[] = []
  const taken = new Set<number>()
  const opened: { life: Life; map: SharedMap<Entry> }[] = []
  let lastId = 0

  const newEntry = (life: Life): Entry => ({
    id: ++lastId,
    ...(random.withProbability(0.3) && { until: wallOf(life) + random.below(2 * TTL_MS) }),
  })

  /** Call it before a read. The result checks what that has found, unless the clock has stepped meanwhile. */
  const beginRead = (life: Life) => {
    const [wall, began] = [wallOf(life), now()]
    return (id: number | undefined): void => {
      if (id === undefined || Math.abs(wallOf(life) - wall - (now() - began)) > 1) return
      check((ends.get(id) ?? Number.MAX_VALUE) > wall, `${life.name} gets the expired entry ${id}`)
    }
  }

  const take = async (life: Life, map: SharedMap<Entry>): Promise<void> => {
    const id = codes.at(-1 - random.below(10))
    const [found, wentBack] = [beginRead(life), chain.watchLoss(life.zk.session.id)]
    if (id === undefined || !(await map.delete(`code-${id}`, LIMITS)) || wentBack()) return
    found(id)
    check(!taken.has(id), `code ${id} is taken twice`)
    taken.add(id)
  }

  const act = (life: Life, map: SharedMap<Entry>): Promise<unknown> => {
    const [key, entry, found] = [`key-${random.below(KEYS)}`, newEntry(life), beginRead(life)]
    const renew = (former?: Entry): Entry => {
      found(former?.id)
      return entry
    }
    found(map.get(key)?.id)
    return random.pick<() => Promise<unknown>>([
      () => map.set(key, entry, LIMITS),
      () => map.update(key, renew, LIMITS),
      () => life.zk.transact(async view => found((await map.in(view).get(key))?.id), LIMITS),
      () => map.set(`code-${entry.id}`, entry, LIMITS).then(() => codes.push(entry.id)),
      () => take(life, map),
    ])()
  }

  return {
    async work(life) {
      if (random.withProbability(0.3)) life.process.stepWall(Math.floor(random.between(-2, 2) * TTL_MS))
      const options = { ttl: TTL_MS, expiresAt: ({ until }: Entry) => until, wait: false }
      const open = () => openMap(life.zk, MAP, options, SWEEP_WAIT_MS) as Promise<SharedMap<Entry>>
      const map = await life.call('open', open, CODES)
      if (map === undefined) return
      opened.push({ life, map })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        await life.call('a call of a map', () => act(life, map), CODES)
      }
    },
    committed({ changes, zxid, proposal }) {
      for (const { path } of changes.filter(({ path }) => path.startsWith(`${MAP}/`))) {
        const [before, after] = [chain.before(path, zxid - 1n), chain.now(path)]
        if (after !== undefined) {
          ends.set(entryOf(after).id, endOf(after))
          writtenAt.set(path, now())
        } else if (!path.includes('code')) {
          const hasLived = !clocksAgree() && (now() - writtenAt.get(path)!) * (1 + DRIFT) >= TTL_MS
          check(hasLived || endOf(before!) <= proposal.time, `${path} is deleted before its time`)
        }
      }
    },
    wentBack: () => taken.clear(),
    unsettled() {
      const stored = (chain.now(MAP)?.children ?? []).map(key => ({ key, end: endOf(chain.now(`${MAP}/${key}`)!) }))
      for (const { life, map } of opened.filter(({ life }) => life.lives)) {
        const left = stored.find(({ end }) => end <= Math.min(wallOf(life), chain.entries.at(-1)!.proposal.time))
        if (left !== undefined) return { row: 'C31', what: `the expired ${left.key} is never deleted` }
        const keys = stored.flatMap(({ key, end }) => (end > wallOf(life) ? key : [])).sort()
        if (`${[...map.keys()]}` !== `${keys}`) return { row: 'C31', what: `${life.name} lists other keys` }
      }
      return undefined
    },
    end: () => Promise.all(opened.map(({ life, map }) => life.lives && map.close())),
  }
}
