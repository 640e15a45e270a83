/** The requests of a recovery that members, joining peers and the command `vivarium recover` share. */

import { type JoinResponse, type MemberState, type SendRequest, whyNot } from '../../../host/contracts/join-messages.ts'
import { isToken } from '../../../host/contracts/loss.ts'
import type { Requester } from '../peer-query.ts'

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
  { options, sendRequest }: Requester,
  members: readonly MemberState[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const [token, losses] = [options.join!.recover, members.flatMap(({ loss }) => loss ?? [])]
  if (!isToken(token) || losses.length === 0) return undefined
  const named = losses.find(each => each.token === token)
  const answer = named && (await requestRecovery(sendRequest, named.address, token, signal))
  return whyNotRecovered(answer ?? { kind: 'loss', loss: losses[0]! }, token)
}

export function whyNotRecovered(answer: JoinResponse, token: string): string | undefined {
  if (answer.kind === 'recovered') return undefined
  return answer.kind === 'loss' ? `${token} does not name the present loss` : whyNot(answer)
}
