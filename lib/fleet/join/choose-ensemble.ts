/**
 * Chooses the ensemble of an empty peer, whose discovery may list two of one name.
 * - It joins the one that lists its address, because it replaces that member. Otherwise it joins the first that serves.
 * - It looks for a second ensemble at a few addresses that the first does not list, and may miss it.
 */

import type { MemberState } from '../../host/contracts/join-messages.ts'
import type { Logger } from '../../platform/logger.ts'
import { within } from '../../platform/waits.ts'
import { isSameEnsemble } from './entries.ts'
import { addressesIn, type Found, membersAt, type Requester } from './peer-query.ts'

const ASKED_MAX = 2
const ANSWER_MS = 500

/** Resolves with the serving member to ask for admission. */
export async function chooseEnsemble(
  context: Requester & { readonly logger: Logger },
  first: Found<MemberState>,
  discovered: readonly string[],
  outer: AbortSignal,
): Promise<Found<MemberState>> {
  const { clock, random, transport } = context.options
  const own = transport!.address
  const listed = new Set([first.at, ...addressesIn(first.list)])
  const unlisted = listed.has(own) ? [] : discovered.filter(address => address !== own && !listed.has(address))
  const asked: string[] = []
  while (unlisted.length > 0 && asked.length < ASKED_MAX)
    asked.push(...unlisted.splice(random.uint32() % unlisted.length, 1))
  const members = await within(clock, ANSWER_MS, outer, signal => membersAt(context, asked, signal))
  const others = members.filter(({ serving, list }) => serving && !isSameEnsemble(list, first.list))
  if (others.length === 0) return first
  const chosen = others.find(({ list }) => addressesIn(list).includes(own)) ?? first
  context.logger.warn('join finds two ensembles of the same name; give each its own name in the option ensemble', {
    found: `${first.at}, ${others[0]!.at}`,
    joins: chosen.at,
  })
  return chosen
}
