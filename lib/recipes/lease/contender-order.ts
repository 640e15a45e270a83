/**
 * The order of contenders, which is the order of their creation.
 * Their numbers show it, except at the end of Apache ZooKeeper's sequence. That does not wrap: it stays at 2147483647,
 * and creates in flight together get the numbers after it, again and again. There the zxids decide.
 */
import { internalsOf } from '../../client/session/client-internals.ts'
import { joinPath } from '../../model/tree/path.ts'
import { answered } from './scope.ts'
import { compareSequence, sequenceOf } from './sequence.ts'
import type { AnyClient } from './znodes.ts'

export interface Contender {
  readonly name: string
  /** The text before the sequence number. */
  readonly label: string
  readonly number: number
  /** Known only if the number may repeat. */
  readonly czxid?: bigint | undefined
}

const LAST = 2 ** 31 - 1
/** Far more than the requests that a server has in flight. */
const REPEATED_MAX = 2 ** 16

/** Whether other contenders may have the same number, or a later one though they came earlier. */
export function mayRepeat({ number }: Contender): boolean {
  const past = compareSequence(number, LAST)
  return past >= 0 && past < REPEATED_MAX
}

export function compareContenders(a: Contender, b: Contender): number {
  if (a.czxid === undefined || b.czxid === undefined) return compareSequence(a.number, b.number)
  return Number(a.czxid - b.czxid)
}

/** The contenders among these children, by their numbers. Other znodes are ignored. */
export function contendersIn(names: readonly string[], labels: readonly string[]): Contender[] {
  const contenders: Contender[] = []
  for (const name of names)
    for (const label of labels) {
      const at = name.lastIndexOf(label)
      const number = at < 0 ? undefined : sequenceOf(name.slice(at + label.length))
      if (number !== undefined) contenders.push({ name, label, number })
    }
  return contenders.sort(compareContenders)
}

/** Corrects the order of contenders whose numbers may repeat. One that has left meanwhile counts as the first. */
export async function inOrderOfCreation(
  zk: AnyClient,
  parent: string,
  contenders: Contender[],
  signal: AbortSignal,
): Promise<Contender[]> {
  if (!contenders.some(mayRepeat)) return contenders
  const withZxid = async (contender: Contender): Promise<Contender> => {
    if (!mayRepeat(contender)) return contender
    const stat = await answered(internalsOf(zk), signal, () => zk.exists(joinPath(parent, contender.name), { signal }))
    return { ...contender, czxid: stat?.czxid ?? 0n }
  }
  return (await Promise.all(contenders.map(withZxid))).sort(compareContenders)
}
