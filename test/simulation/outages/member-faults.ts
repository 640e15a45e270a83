/** What happens to members and links in an outage. Each trouble returns the function that ends it. */
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { Outage } from './outage.ts'

export type Fault = (outage: Outage, member: VirtualPeer) => () => void

export const frozen: Fault = (_, { process }) => {
  process!.pause()
  return () => process!.resume()
}

/** Afterwards its due timers run before it reads its links. */
export const blocked: Fault = (_, { process }) => {
  process!.pause()
  return () => process!.resume('block')
}

/** No link closes. */
export const cutOff: Fault = (outage, member) => cut(outage, member, outage.script.peers, 'both')
export const onlySends: Fault = (outage, member) => cut(outage, member, outage.script.peers, 'in')
export const onlyReceives: Fault = (outage, member) => cut(outage, member, outage.script.peers, 'out')

/** The ways in which a member goes silent, by the end of a sentence. */
export const silences = { 'is frozen': frozen, 'is cut off': cutOff, 'blocks its event loop': blocked }

/** Holds back what `member` gets from the others, or sends to them, or both. */
export function cut(
  { script }: Outage,
  member: VirtualPeer,
  others: readonly VirtualPeer[],
  way: 'in' | 'out' | 'both',
): () => void {
  const { network } = script.ensemble
  const directions = others.flatMap(({ id }) => [
    ...(way === 'out' ? [] : [[id, member.id] as const]),
    ...(way === 'in' ? [] : [[member.id, id] as const]),
  ])
  for (const [from, to] of directions) network.block(from, to)
  return () => {
    for (const [from, to] of directions) network.unblock(from, to)
  }
}

/** Limits both directions of every link to this many Mbit/s. */
export function slowLinks({ script }: Outage, megabits: number): void {
  const throttle = { bytes: Math.round(megabits * 2500), everyMs: 20 }
  for (const from of script.peers)
    for (const to of script.peers) script.ensemble.network.narrow(from.id, to.id, throttle)
}

export interface Rhythm {
  readonly lastsMs: () => number
  readonly restsMs: () => number
}

/** Begins a trouble again and again, after a first rest. */
export function repeated({ script }: Outage, begin: () => () => void, { lastsMs, restsMs }: Rhythm): () => void {
  let end: (() => void) | undefined
  const strike = (): void => {
    end = begin()
    cancel = script.time.after(lastsMs(), rest)
  }
  const rest = (): void => {
    end?.()
    end = undefined
    cancel = script.time.after(restsMs(), strike)
  }
  let cancel = script.time.after(restsMs(), strike)
  return () => {
    cancel()
    end?.()
  }
}
