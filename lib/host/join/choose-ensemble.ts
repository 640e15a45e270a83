/**
 * Chooses the ensemble of an empty peer, whose discovery may list two of one name.
 * - It joins the one that lists its address, because it replaces that member. Otherwise it joins the first that serves.
 * - It looks for a second ensemble at a few addresses that the first does not list, and may miss it.
 */
import type { Logger } from '../../platform/logger.js'
import { within } from '../../platform/waits.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { isSameEnsemble } from './entries.js'
import type { MemberState, SendRequest } from './messages.js'
import type { Found } from './peer-query.js'

interface EnsembleChoiceDependencies extends Pick<ResolvedPeerOptions, 'clock' | 'random' | 'transport'> {
  readonly sendRequest: SendRequest
  readonly logger: Logger
}

const ASKED_MAX = 2
const ANSWER_MS = 500

/** Resolves with the serving member to apply to. */
export async function chooseEnsemble(
  { clock, random, transport, sendRequest, logger }: EnsembleChoiceDependencies,
  first: Found<MemberState>,
  discovered: readonly string[],
  outer: AbortSignal,
): Promise<Found<MemberState>> {
  const own = transport!.address
  const listed = new Set([first.at, ...first.list.members.map(({ address }) => address)])
  const unlisted = listed.has(own) ? [] : discovered.filter(address => address !== own && !listed.has(address))
  const asked: string[] = []
  while (unlisted.length > 0 && asked.length < ASKED_MAX)
    asked.push(...unlisted.splice(random.uint32() % unlisted.length, 1))
  const answers = await within(clock, ANSWER_MS, outer, signal =>
    Promise.all(asked.map(async at => ({ ...(await sendRequest(at, { kind: 'query' }, signal)), at }))),
  )
  const others = answers.flatMap(answer =>
    answer.kind === 'member' && answer.serving && !isSameEnsemble(answer.list, first.list) ? [answer] : [],
  )
  if (others.length === 0) return first
  const chosen = others.find(({ list }) => list.members.some(({ address }) => address === own)) ?? first
  logger.warn('join finds two ensembles of the same name; give each its own name in the option ensemble', {
    found: `${first.at}, ${others[0]!.at}`,
    joins: chosen.at,
  })
  return chosen
}
