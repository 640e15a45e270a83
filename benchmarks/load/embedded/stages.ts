/**
 * Profiles the main thread of a member, and counts the samples by stage of a write.
 * A sample belongs to the innermost function whose file is part of a stage. So encoding counts for the calling stage.
 */
import type { Profiler } from 'node:inspector'
import { Session } from 'node:inspector/promises'
import { setTimeout as pause } from 'node:timers/promises'

const OTHERS = 'event loop and others'
/** Each with a pattern for `URL FUNCTION`. The first that fits decides. */
const PATTERNS = new Map([
  ['client port', /\/lib\/zookeeper\/|\/host\/clients\/local-|\/platform\/deliveries/],
  ['check, make the txn', /\/(prepare|preparation|tree-overlay)\./],
  ['messages', /\/transports\/|\/host\/link/],
  ['log and checkpoints', /\/lib\/storage\/|\/host\/log\/log-writer/],
  ['apply to the tree', /\/core\/state-machine/],
  ['Zab, sessions, order', /\/core\/(peer\.|zab\/|pipeline\/)/],
  ['garbage collection', /\(garbage collector\)/],
])
export const STAGES: readonly string[] = [...PATTERNS.keys(), OTHERS]

export interface Stages {
  readonly kind: 'stages'
  readonly afterMs: number
  readonly ms: number
}

export async function stages({ afterMs, ms }: Stages): Promise<ReadonlyMap<string, number>> {
  const session = new Session()
  session.connect()
  await pause(afterMs)
  await session.post('Profiler.enable')
  await session.post('Profiler.start')
  await pause(ms)
  const { profile } = await session.post('Profiler.stop')
  session.disconnect()
  return samplesByStage(profile.nodes)
}

/** @param nodes of a profile, the root first */
export function samplesByStage(nodes: readonly Profiler.ProfileNode[]): ReadonlyMap<string, number> {
  const byId = new Map(nodes.map(node => [node.id, node]))
  const samples = new Map(STAGES.map(name => [name, 0]))
  const visit = ({ callFrame, hitCount = 0, children = [] }: Profiler.ProfileNode, outer: string): void => {
    if (callFrame.functionName === '(idle)') return
    const place = `${callFrame.url} ${callFrame.functionName}`
    const stage = STAGES.find(name => PATTERNS.get(name)?.test(place)) ?? outer
    samples.set(stage, samples.get(stage)! + hitCount)
    for (const id of children) visit(byId.get(id)!, stage)
  }
  visit(nodes[0]!, OTHERS)
  return samples
}
