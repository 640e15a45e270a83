/**
 * Generates from a seed what the workload does: every call of Storage, in an order in which Zab could make them.
 * Appends come in groups of all sizes. Some are large, so that LevelDB often starts new files.
 */
import { isAfter, sameZxid, type Zxid, zxid } from '../../../lib/model/zxid.ts'
import type { FaultRandom } from '../fault-random.ts'
import { after, lastOf, type NodeChange, type Step, type Turn, type World } from './world.ts'

const PATHS = 60

export function makePlan(random: FaultRandom, start: World, turns: number): Turn[] {
  let world = start
  const plan: Turn[] = []
  const add = (...turn: Step[]) => {
    plan.push(turn)
    for (const step of turn) world = after(world, step)
  }
  if (world.epochs.current === 0) add({ kind: 'epochs', accepted: 1, current: 1 })
  while (plan.length < turns) {
    const kind = random.weighted({
      append: 60,
      both: 8,
      epochs: 4,
      truncate: 5,
      checkpoint: 8,
      install: 4,
      reopen: 3,
      rest: 6,
      repair: world.repairing ? 12 : 2,
    })
    if (kind === 'append') add(append(random, world))
    else if (kind === 'both') add(...checkpoint(random, world), append(random, world))
    else if (kind === 'checkpoint') add(...checkpoint(random, world))
    else if (kind === 'epochs') add({ kind, accepted: world.epochs.accepted + 1, current: world.epochs.current })
    else if (kind === 'truncate') {
      const at = cut(random, world)
      if (at === undefined) continue
      add({ kind, after: at })
      // The truncated entries came from a deposed leader. Its successor has a new epoch.
      add(newEpoch(world))
    } else if (kind === 'install') {
      const abort = random.withProbability(0.3)
      if (!abort) add(newEpoch(world))
      const { epoch, counter } = lastOf(world)
      const at = abort ? zxid(epoch, counter + 1) : zxid(world.epochs.current, random.integer(1, 1000))
      add({ kind, zxid: at, nodes: random.integer(1, 120), bytes: random.pick([10, 300, 3000]), abort })
    } else if (kind === 'repair') add({ kind: world.repairing ? 'endRepair' : 'beginRepair' })
    else if (kind === 'rest') add({ kind, ms: random.integer(1, 80) })
    else add({ kind })
  }
  return plan
}

function newEpoch({ epochs }: World): Step {
  const epoch = epochs.accepted + 1
  return { kind: 'epochs', accepted: epoch, current: epoch }
}

function append(random: FaultRandom, world: World): Step {
  const last = lastOf(world)
  const { current } = world.epochs
  const count = random.weighted({ one: 6, some: 3, many: 1 })
  let counter = last.epoch === current ? last.counter : 0
  const entries = Array.from({ length: { one: 1, some: 5, many: 30 }[count] }, () => ({
    zxid: zxid(current, ++counter),
    bytes: random.pick([20, 100, 400, 1000, 5000]),
  }))
  return { kind: 'append', after: last, entries }
}

/** No checkpoint if the log has nothing newer than the tree. */
function checkpoint(random: FaultRandom, world: World): Step[] {
  const places = world.log.filter(entry => isAfter(entry.zxid, world.checkpoint))
  if (places.length === 0) return []
  const at = random.pick(places).zxid
  // A checkpoint with more than 500 changes uses the journal.
  const count = random.weighted({ few: 5, slices: 1 }) === 'few' ? random.integer(1, 20) : 1100
  const nodes = new Map<string, NodeChange[1]>()
  for (let i = 0; i < count; i++) {
    const path = `/n${count > PATHS ? i : random.integer(1, PATHS)}`
    nodes.set(path, random.withProbability(0.2) ? null : { n: at.counter % 1000, bytes: random.pick([0, 10, 200]) })
  }
  return [{ kind: 'checkpoint', zxid: at, nodes: [...nodes], session: (at.counter % 40) + 1 }]
}

function cut(random: FaultRandom, world: World): Zxid | undefined {
  const places = world.log.filter(entry => !isAfter(world.checkpoint, entry.zxid)).slice(-30)
  const at = places.length === 0 ? undefined : random.pick(places).zxid
  return at === undefined || sameZxid(at, lastOf(world)) ? undefined : at
}
