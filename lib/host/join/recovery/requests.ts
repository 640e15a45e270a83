/** The requests of a recovery that members, joining peers and the command `vivarium recover` share. */

import { RECOVERY_QUERY_MS } from '../../../model/timing.js'
import type { Clock } from '../../../platform/clock.js'
import { within } from '../../../platform/waits.js'
import { SEEDS_MAX } from '../../options/join-options.js'
import { type JoinResponse, type MemberState, type SendRequest, whyNot } from '../messages.js'
import type { Found } from '../peer-query.js'
import { isToken } from './loss.js'

interface MemberQuery {
  readonly clock: Clock
  readonly sendRequest: SendRequest
  /** Asked as soon as each list is known. */
  readonly addresses: (signal: AbortSignal) => readonly (readonly string[] | Promise<readonly string[]>)[]
  readonly skipped: readonly string[]
}

/** Asks all addresses at once, and the members that their answers list. Unlike a query, it never ends early. */
export function queryMembers(query: MemberQuery, outer: AbortSignal): Promise<readonly Found<MemberState>[]> {
  const asked = new Set(query.skipped)
  const members: Found<MemberState>[] = []
  return within(query.clock, RECOVERY_QUERY_MS, outer, async signal => {
    const ask = async (at: string): Promise<void> => {
      if (asked.has(at) || asked.size >= 2 * SEEDS_MAX || signal.aborted) return
      asked.add(at)
      const answer = await query.sendRequest(at, { kind: 'query' }, signal)
      if (answer.kind !== 'member') return
      members.push({ ...answer, at })
      await Promise.all(answer.list.members.map(({ address }) => ask(address)))
    }
    await Promise.all(query.addresses(signal).map(async each => Promise.all((await each).map(ask))))
    return members
  })
}

/** Asks the member at `address` about the loss. If `token` names it, passes the consent to the best copy. */
export async function requestRecovery(
  sendRequest: SendRequest,
  address: string,
  token: string | undefined,
  signal: AbortSignal,
): Promise<JoinResponse> {
  const answer = await sendRequest(address, { kind: 'recover', token }, signal)
  if (answer.kind !== 'loss' || answer.loss.token !== token) return answer
  return sendRequest(answer.loss.address, { kind: 'recover', token }, signal)
}

/** For a joining peer with the option `recover`. Resolves with the reason if its token is refused. */
export async function passConsent(
  sendRequest: SendRequest,
  members: readonly MemberState[],
  token: string | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  const losses = members.flatMap(({ loss }) => loss ?? [])
  if (!isToken(token) || losses.length === 0) return undefined
  const loss = losses.find(each => each.token === token) ?? losses[0]!
  const named = loss.token === token
  return whyNotRecovered(
    named ? await requestRecovery(sendRequest, loss.address, token, signal) : { kind: 'loss', loss },
    token,
  )
}

export function whyNotRecovered(answer: JoinResponse, token: string): string | undefined {
  if (answer.kind === 'recovered') return undefined
  return answer.kind === 'loss' ? `${token} does not name the present loss` : whyNot(answer)
}
