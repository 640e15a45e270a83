/**
 * The contenders for a grant, in the order of their numbers. Each waits for one other, so that a release wakes one.
 * - A contender whose session ends goes to the end of the line, if its client renews sessions.
 * - Znodes of kazoo and Curator count too: the recipes name their labels.
 */
import { portsOf } from '../../client/session/client-internals.js'
import { hasCode } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { untilDone } from './attempts.js'
import { type Place, takePlace } from './contender.js'
import { Lease } from './lease.js'
import { type ScopeOptions, unlessAborted, type WaitOptions, within } from './scope.js'
import { stateWhere } from './state-where.js'
import { type AnyClient, childrenOf } from './znodes.js'

export interface Contender {
  readonly name: string
  /** What stands before the number. */
  readonly label: string
  readonly number: number
}

export interface Line {
  /** The znode whose children stand in line. */
  readonly path: string
  /** The label of znodes that this client creates. */
  readonly label: string
  /** All labels that count. */
  readonly labels: readonly string[]
  /** The contender that `mine` waits for. Undefined when it has the grant. Only earlier ones are given. */
  readonly blocker: (earlier: readonly Contender[], mine: Contender) => Contender | undefined
}

/** The contenders among these children, in their order. Other znodes are left out. */
export function contendersIn(names: readonly string[], labels: readonly string[]): Contender[] {
  const contenders: Contender[] = []
  for (const name of names)
    for (const label of labels) {
      const at = name.lastIndexOf(label)
      const number = at < 0 ? '' : name.slice(at + label.length)
      if (/^-?\d{10}$/.test(number)) contenders.push({ name, label, number: Number(number) })
    }
  return contenders.sort((a, b) => a.number - b.number)
}

/**
 * Stands in line until the grant is there.
 * Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with SESSION_EXPIRED or CLOSED when the client has ended.
 *
 * @param beforeLeaving When the lease has ended, its znode is deleted after this. @default at once
 */
export function waitInLine(
  zk: AnyClient,
  line: Line,
  data: string,
  options: ScopeOptions,
  beforeLeaving?: () => Promise<void>,
): Promise<Lease> {
  return within(portsOf(zk), `waiting for ${line.path}`, options, async signal => {
    for (;;) {
      const place = await takePlace(zk, line.path, line.label, data, signal)
      try {
        if (await reachFront(zk, line, place, signal))
          return new Lease({ zk, ...place, leave: () => leaveAfter(beforeLeaving, place) })
        await unlessAborted(signal, place.leave())
      } catch (error) {
        place.leave().catch(() => undefined)
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      }
    }
  })
}

/**
 * Resolves with true when nothing stands in the way of this place. Resolves with false if the place is gone, because
 * somebody deleted it or its session has ended.
 */
export async function reachFront(zk: AnyClient, line: Line, place: Place, signal: AbortSignal): Promise<boolean> {
  for (;;) {
    const now = await standing(zk, line, place, signal)
    if (typeof now !== 'object') return now === 'granted'
    await gone(zk, now.waitsFor, place, signal)
  }
}

async function leaveAfter(beforeLeaving: (() => Promise<void>) | undefined, place: Place): Promise<void> {
  await beforeLeaving?.()
  await place.leave()
}

/** Takes the grant if nobody holds it or waits for it. Otherwise resolves with undefined, without a place in line. */
export function tryInLine(zk: AnyClient, line: Line, data: string, options: WaitOptions): Promise<Lease | undefined> {
  const ports = portsOf(zk)
  const attempt = async (signal: AbortSignal): Promise<Lease | undefined> => {
    const present = contendersIn(await childrenOf(zk, ports, line.path, signal), line.labels)
    if (line.blocker(present, { name: '', label: line.label, number: Number.POSITIVE_INFINITY })) return undefined
    const place = await takePlace(zk, line.path, line.label, data, signal)
    try {
      if ((await standing(zk, line, place, signal)) === 'granted') return new Lease({ zk, ...place })
    } catch (error) {
      place.leave().catch(() => undefined)
      throw error
    }
    await unlessAborted(signal, place.leave())
    return undefined
  }
  return within(ports, `trying ${line.path}`, options, signal => untilDone(ports, signal, () => attempt(signal)))
}

/** `lost`: the place is gone, because somebody deleted it or its session has ended. */
type Standing = 'granted' | 'lost' | { readonly waitsFor: string }

async function standing(zk: AnyClient, line: Line, place: Place, signal: AbortSignal): Promise<Standing> {
  const contenders = contendersIn(await childrenOf(zk, portsOf(zk), line.path, signal), line.labels)
  const index = contenders.findIndex(({ name }) => name === place.name)
  const mine = contenders[index]
  if (mine === undefined) return 'lost'
  const blocker = line.blocker(contenders.slice(0, index), mine)
  return blocker === undefined ? 'granted' : { waitsFor: joinPath(line.path, blocker.name) }
}

/** Resolves when this znode is deleted, or when the waiting session has ended. */
async function gone(zk: AnyClient, path: string, { session }: Place, signal: AbortSignal): Promise<void> {
  await stateWhere(zk.exists$(path), ({ exists }) => !exists, signal, session)
}
