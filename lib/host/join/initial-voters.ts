/** Decides whether a probe's result allows a bootstrap, and chooses the initial voters. Pure functions. */
import type { PeerId } from '../../model/ids.js'
import { ZERO } from '../../model/zxid.js'
import type { InitialVoter, JoiningPeerState, Membership } from './messages.js'
import type { ProbeResult } from './probe.js'

const NAMED_MAX = 5

/** A reason to suspect an existing ensemble, although none of its running members has answered. */
export function reasonToSuspectEnsemble({ joiningPeers, silent }: ProbeResult): string | undefined {
  const witness = joiningPeers.find(({ pledges }) => pledges.witness)
  const unheard = silent.length === 0 ? undefined : `no answer from ${named(silent)}`
  if (witness === undefined) return unheard
  return `the ensemble exists, as ${witness.self.address} has seen, but ${unheard ?? 'join finds no member'}`
}

/** The reason why these peers cannot bootstrap an ensemble of `expect` voters, if there is one. */
export function bootstrapBlocker(joiningPeers: readonly JoiningPeerState[], expect: number): string | undefined {
  const candidates = candidatesAmong(joiningPeers)
  const other = candidates.find(each => each.expect !== expect)
  if (other !== undefined) return `bootstrap expects ${expect} here, but ${other.expect} at ${other.self.address}`
  const restored = candidates.filter(isRestored).map(({ self }) => self.address)
  if (restored.length > 1) return `${named(restored)} have restored data: keep one, and start the others empty`
  const addresses = candidates.map(({ self }) => self.address).sort()
  const shared = addresses.find((address, index) => address === addresses[index + 1])
  if (shared !== undefined) return `two peers advertise ${shared}: give each its own address`
  if (candidates.length < expect) return `bootstrap expects ${expect} peers, and has found ${named(addresses)}`
  return undefined
}

/** Takes a restored directory first, with its id. Each further voter comes from the zone with the fewest so far. */
export function chooseInitialVoters(
  joiningPeers: readonly JoiningPeerState[],
  expect: number,
): readonly InitialVoter[] {
  const left = candidatesAmong(joiningPeers)
  const founders: InitialVoter[] = []
  const rank = (each: JoiningPeerState) =>
    isRestored(each) ? -1 : founders.filter(({ zone }) => zone === each.self.zone).length
  let free = 1
  while (founders.length < expect) {
    const { self, volatile } = left.sort((one, other) => rank(one) - rank(other)).shift()!
    while (founders.some(({ id }) => id === free)) free++
    founders.push({ ...self, id: self.id ?? (free as PeerId), volatile })
  }
  return founders
}

export function initialMembership(founders: readonly InitialVoter[], id: PeerId): Membership {
  const members = founders.map(({ volatile: _, ...entry }) => ({ ...entry, role: 'participant' as const }))
  members.sort((one, other) => one.id - other.id)
  return { id, list: { version: ZERO, members } }
}

export function named(texts: readonly string[]): string {
  const more = texts.length > NAMED_MAX ? ` and ${texts.length - NAMED_MAX} more` : ''
  return `${texts.slice(0, NAMED_MAX).join(', ')}${more}`
}

function candidatesAmong(joiningPeers: readonly JoiningPeerState[]): JoiningPeerState[] {
  return joiningPeers.filter(({ expect }) => expect !== undefined)
}

function isRestored({ self }: JoiningPeerState): boolean {
  return self.id !== undefined
}
