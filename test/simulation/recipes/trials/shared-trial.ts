/**
 * Callers of a shared value and a shared map. Each update appends its id to a list, so the commits show their order.
 * C29: an update takes effect at most once, between its call and its answer, and after the client's earlier ones.
 */
import { openMap, openValue } from '../../../../lib/client/shared/open-shared.ts'
import type { SharedMap } from '../../../../lib/client/shared/shared-map.ts'
import type { SharedValue } from '../../../../lib/client/shared/shared-value.ts'
import type { CallOptions } from '../../../../lib/client/values/client-options.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

/** The number of updates, and the ids of the last ones. */
interface List {
  readonly count: number
  readonly ids: readonly number[]
}

interface Target {
  readonly path: string
  /** The last of this caller's updates that has taken effect. */
  lastId: number
  update(change: (list?: List) => List, options: CallOptions): Promise<List>
  /** Undefined unless it is live. */
  read(): List | undefined
}

const [VALUE, MAP] = ['/shared/value', '/shared/map']
/** All callers overwrite this entry with their id. */
const REPLACED = `${MAP}/replaced`
const EMPTY: List = { count: 0, ids: [] }
const IDS_MAX = 20
const CODES = ['CONNECTION_LOSS', 'SESSION_EXPIRED', 'SESSION_MOVED', 'ABORTED', 'OVERLOADED']

const appended = ({ count, ids }: List, id: number): List => ({ count: count + 1, ids: [...ids, id].slice(-IDS_MAX) })

function check(holds: boolean, what: string): void {
  if (!holds) throw new Violation('C29', what)
}

export const sharedTrial: MakeTrial = ({ chain, random }) => {
  const calls: { readonly target?: Pick<Target, 'lastId'>; position?: number; isRefused?: boolean }[] = []
  const lists = new Map([VALUE, `${MAP}/a`, `${MAP}/b`].map(path => [path, EMPTY]))
  const committedAt = (path: string): List => JSON.parse(chain.now(path)?.value || 'null') ?? EMPTY
  const replacers = new Map<Life, Pick<Target, 'lastId'>>()
  const opened: { life: Life; targets: Target[]; close(): Promise<unknown> }[] = []

  const update = async (life: Life, target: Target): Promise<void> => {
    const id = calls.push({ target }) - 1
    const call = calls[id]!
    const before = committedAt(target.path).count
    const wentBack = chain.watchLoss(life.zk.session.id)
    const throws = random.withProbability(0.2)
    const timeout = Math.ceil(random.between(1, random.withProbability(0.2) ? 50 : 3000))
    const { signal, cancel } = life.givingUp(() => false)
    let seen = 0
    const change = (list = EMPTY): List => {
      seen = list.count
      if (throws) throw new ZooKeeperError('BAD_ARGUMENTS', 'the function refuses')
      return appended(list, id)
    }
    const failed = ({ code, outcome }: ZooKeeperError): void => {
      call.isRefused = outcome !== 'unknown'
      check(!call.isRefused || call.position === undefined, `update ${id} has taken effect, and is refused`)
      check(code !== 'BAD_ARGUMENTS' || seen >= before || wentBack(), `update ${id} is refused for an outdated value`)
    }
    const codes = throws ? [...CODES, 'BAD_ARGUMENTS'] : CODES
    const result = await life.call('update', () => target.update(change, { timeout, signal }), codes, failed)
    cancel()
    if (result === undefined || wentBack()) return
    check(result.count === call.position, `update ${id} gets ${result.count}, and is number ${call.position}`)
    check((target.read() ?? result).count >= result.count, `${life.name} does not read its update ${id}`)
  }

  const updateBoth = async (life: Life, value: SharedValue<List>, map: SharedMap<List>): Promise<void> => {
    const [first, second] = [calls.push({}) - 1, calls.push({}) - 1]
    const wentBack = chain.watchLoss(life.zk.session.id)
    const both = () =>
      life.zk.transact(
        view =>
          Promise.all([
            value.in(view).update(list => appended(list, first)),
            map.in(view).update('a', (list = EMPTY) => appended(list, second)),
          ]),
        { timeout: 3000 },
      )
    const counts = (await life.call('transact', both, CODES))?.map(({ count }) => count)
    const positions = [calls[first]!.position, calls[second]!.position]
    check((positions[0] === undefined) === (positions[1] === undefined), `transaction ${first} is half applied`)
    check(!counts || wentBack() || `${counts}` === `${positions}`, `transaction ${first} gets ${counts}`)
  }

  const setAndDelete = async (life: Life, map: SharedMap<List>, key: string): Promise<void> => {
    const wentBack = chain.watchLoss(life.zk.session.id)
    const counts = Array.from({ length: 3 }, () => random.below(3))
    const limits = { timeout: 3000 }
    const write = (count: number) => (count === 0 ? map.delete(key, limits) : map.set(key, { count, ids: [] }, limits))
    if (!(await life.call('set', () => Promise.all(counts.map(write)), CODES)) || wentBack()) return
    check(committedAt(`${MAP}/${key}`).count === counts.at(-1), `the last call of ${key} does not count`)
  }

  /** A set needs no read. The updates among them cause tickets, to which it yields. */
  const replace = async (life: Life, map: SharedMap<List>): Promise<void> => {
    await life.pause(random.waiting(3))
    const target = replacers.get(life) ?? { lastId: -1 }
    replacers.set(life, target)
    const id = calls.push({ target }) - 1
    const call = calls[id]!
    const wentBack = chain.watchLoss(life.zk.session.id)
    const { signal, cancel } = life.givingUp(() => false)
    const limits = { signal, timeout: Math.ceil(random.between(1, random.withProbability(0.2) ? 50 : 3000)) }
    const list = { count: 1, ids: [id] }
    const write = () =>
      random.withProbability(0.3) ? map.update('replaced', () => list, limits) : map.set('replaced', list, limits)
    await life.call<unknown>('set', write, CODES, ({ outcome }) => {
      call.isRefused = outcome !== 'unknown'
      check(!call.isRefused || call.position === undefined, `set ${id} has taken effect, and is refused`)
    })
    cancel()
    check(call.isRefused !== undefined || target.lastId >= id || wentBack(), `set ${id} is answered, and not written`)
  }

  const tookEffect = (id: number, position: number): void => {
    const call = calls[id]!
    check(call.position === undefined, `write ${id} takes effect twice`)
    check(call.isRefused !== true, `write ${id} is refused, and takes effect`)
    check(id > (call.target?.lastId ?? -1), `write ${id} was overtaken`)
    call.position = position
    if (call.target) call.target.lastId = id
  }

  return {
    async work(life) {
      // `sharedValue` would load its code in real time.
      const open = () =>
        Promise.all([
          openValue(life.zk, VALUE, { initial: EMPTY, wait: false }),
          openMap(life.zk, MAP, { wait: false }),
        ])
      const both = await life.call('open', open, CODES)
      if (both === undefined) return
      const [value, map] = both as [SharedValue<List>, SharedMap<List>]
      const ofKey = (key: string): Target => ({
        ...{ path: `${MAP}/${key}`, lastId: -1, update: map.update.bind(map, key) },
        read: () => (map.state === 'live' ? (map.get(key) ?? EMPTY) : undefined),
      })
      const read = () => (value.state === 'live' ? value.value : undefined)
      const targets = [{ path: VALUE, lastId: -1, update: value.update.bind(value), read }, ofKey('a'), ofKey('b')]
      const ownKey = `own-${opened.push({ life, targets, close: () => Promise.all([value.close(), map.close()]) })}`
      const later = (target: Target) => life.pause(random.waiting(3)).then(() => update(life, target))
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        const target = random.pick(targets)
        if (random.withProbability(0.15)) await updateBoth(life, value, map)
        else if (random.withProbability(0.2)) await setAndDelete(life, map, ownKey)
        else if (random.withProbability(0.3)) await Promise.all([1, 2, 3].map(() => replace(life, map)))
        else await Promise.all(Array.from({ length: 1 + random.below(4) }, () => later(target)))
      }
    },
    committed({ changes }) {
      if (changes.some(({ path }) => path === REPLACED)) tookEffect(committedAt(REPLACED).ids[0]!, 1)
      for (const [path, before] of lists) {
        if (!changes.some(change => change.path === path)) continue
        const now = committedAt(path)
        const added = now.ids.slice(before.count - now.count)
        check(JSON.stringify(added.reduce(appended, before)) === JSON.stringify(now), `${path} has lost an update`)
        for (const [at, id] of added.entries()) tookEffect(id, before.count + at + 1)
        lists.set(path, now)
      }
    },
    wentBack() {
      for (const path of lists.keys()) lists.set(path, committedAt(path))
    },
    unsettled() {
      const living = opened.flatMap(({ life, targets }) => (life.lives ? targets : []))
      const behind = living.find(({ path, read }) => JSON.stringify(read()) !== JSON.stringify(lists.get(path)))
      return behind && { row: 'C29', what: `a reader lacks the last value of ${behind.path}` }
    },
    end: () => Promise.all(opened.map(({ life, close }) => life.lives && close())),
  }
}
