/**
 * C23: queries the peers that keep znode history, and compares their past states with those of the chain.
 * - A peer that refuses a zxid must have started its history after it.
 * - Queries continue during checkpoints, snapshots and restarts.
 */
import type { PastZnode } from '../../../../lib/client/channel/znode-history.ts'
import type { PeerHost } from '../../../../lib/host/peer-host.ts'
import { hasCode } from '../../../../lib/model/errors.ts'
import { TRUSTED } from '../../../../lib/model/tree/acl.ts'
import { bytesOfData } from '../../../../lib/model/tree/znode-data.ts'
import { formatZxid, isAfter, zxidFromBigint, zxidToBigint } from '../../../../lib/model/zxid.ts'
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { Chain, ZnodeState } from './chain.ts'
import type { Verdict } from './verdict.ts'

const decoder = new TextDecoder()

export class PastStates {
  readonly #chain: Chain
  readonly #verdict: Verdict
  readonly #random: SeededRandom
  /** Every path that any txn has changed. */
  readonly #paths: string[] = []
  /** The unanswered queries of each peer. Without a limit they would pile up at a slow disk. */
  readonly #open = new WeakMap<PeerHost['parts'], number>()
  #seen = 0
  /** Answers that had a state to compare. */
  compared = 0

  constructor(chain: Chain, verdict: Verdict, random: SeededRandom) {
    this.#chain = chain
    this.#verdict = verdict
    this.#random = random
  }

  /** Periodically queries this peer for one znode and for one difference. */
  ask({ parts, core }: PeerHost): void {
    if (!this.#random.withProbability(0.2) || this.#open.get(parts)) return
    const { znodeHistory } = parts
    const last = zxidToBigint(core.replica.zxid)
    const applied = this.#chain.entries.filter(({ zxid }) => zxid <= last)
    this.#learn()
    if (znodeHistory === undefined || applied.length === 0 || this.#paths.length === 0) return
    const history = znodeHistory.of(TRUSTED)
    const path = this.#random.pick(this.#paths)
    const [one, other] = [this.#random.pick(applied).zxid, this.#random.pick(applied).zxid]
    this.#verify(parts, one, history.at(path, zxidFromBigint(one)), found => {
      const wrong = differs(this.#chain.before(path, one), found)
      if (found !== undefined) this.compared += 1
      return wrong && `${path} after ${one}: ${wrong}`
    })
    const [from, to] = one < other ? [one, other] : [other, one]
    this.#verify(parts, from, history.differences('/', zxidFromBigint(from), zxidFromBigint(to)), found => {
      const reported = found.map(each => each.path).join()
      const wanted = this.#differences(from, to).join()
      return reported === wanted ? undefined : `from ${from} to ${to} ${reported} differ, not ${wanted}`
    })
  }

  #verify<R>(
    parts: PeerHost['parts'],
    from: bigint,
    answer: Promise<R>,
    wrong: (found: R) => string | undefined,
  ): void {
    const report = (what: string): void => this.#verdict.report('C23', what)
    const count = (more: number): void => void this.#open.set(parts, (this.#open.get(parts) ?? 0) + more)
    count(1)
    const settled = answer.finally(() => count(-1))
    settled.then(
      found => {
        const what = wrong(found)
        if (what !== undefined) report(what)
      },
      error => {
        if (hasCode(error, 'CLOSED') || hasCode(error, 'STORAGE_FAILED')) return
        const since = parts.znodeHistory!.since
        const isGone = hasCode(error, 'HISTORY_PURGED') && isAfter(since, zxidFromBigint(from))
        if (!isGone) report(`a history from ${formatZxid(since)} does not answer for ${from}: ${error}`)
      },
    )
  }

  #learn(): void {
    const { entries } = this.#chain
    for (; this.#seen < entries.length; this.#seen++)
      for (const { path } of entries[this.#seen]!.changes)
        if (!path.startsWith('/zookeeper') && !this.#paths.includes(path)) this.#paths.push(path)
  }

  #differences(from: bigint, to: bigint): string[] {
    const isSame = (a: ZnodeState | undefined, b: ZnodeState | undefined): boolean =>
      a?.mzxid === b?.mzxid && a?.stat.aversion === b?.stat.aversion
    return this.#paths
      .filter(path => !isSame(this.#chain.before(path, from), this.#chain.before(path, to)))
      .sort((a, b) => (a < b ? -1 : 1))
  }
}

function differs(was: ZnodeState | undefined, found: PastZnode | undefined): string | undefined {
  if (was === undefined || found === undefined) return was === found ? undefined : `it ${was ? 'was' : 'was not'} there`
  const value = decoder.decode(bytesOfData(found.data) ?? new Uint8Array(0))
  if (value !== was.value) return `${value.slice(0, 20)}, was ${was.value.slice(0, 20)}`
  const { stat, acl } = was
  const reported = [zxidToBigint(found.czxid), zxidToBigint(found.mzxid), found.mtime, found.version, found.aversion]
  const wanted = [stat.czxid, stat.mzxid, stat.mtime, stat.version, stat.aversion]
  if (reported.join() !== wanted.join()) return `its Stat is ${reported}, was ${wanted}`
  return JSON.stringify(found.acl) === JSON.stringify(acl) ? undefined : 'it has another ACL'
}
