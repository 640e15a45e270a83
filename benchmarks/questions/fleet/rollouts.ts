/** A start and two rollouts of a fleet with `join` and `autopilot`, and what each costs. */

/** Machines are numbered from 1. Discovery lists one from before it listens until it has closed. */
export interface Fleet {
  /** Calls of the transports' `dial`: for links and for join requests, failed ones too. */
  readonly dials: number
  now(): number
  pass(ms: number): Promise<void>
  /** Resolves when they serve. */
  start(machines: readonly number[]): Promise<void>
  stop(machines: readonly number[]): Promise<void>
}

export interface FleetOptions {
  readonly machines: number
  readonly inMemory: boolean
}

export interface Cost {
  readonly dials: number
  /** Of this process, with all its threads. */
  readonly cpuMs: number
  readonly ms: number
}

export type FleetCosts = Readonly<Record<'start' | 'restart' | 'replace', Cost>>

/** A Deployment replaces this share of its pods at a time, by default. */
const SURGE = 0.25
/** Dials and CPU time are counted for this long after the last member serves, to include the work that follows. */
const SETTLE_MS = 1000

export function numbered(count: number, first = 1): number[] {
  return Array.from({ length: count }, (_, index) => first + index)
}

export async function measureFleet(size: number, open: (options: FleetOptions) => Promise<Fleet>): Promise<FleetCosts> {
  const [first, second] = [numbered(size), numbered(size, size + 1)]
  const onDisk = await open({ machines: size, inMemory: false })
  const start = await costOf(onDisk, () => onDisk.start(first))
  const restart = await costOf(onDisk, async () => {
    for (const machine of first) {
      await onDisk.stop([machine])
      await onDisk.start([machine])
    }
  })
  await onDisk.stop(first)

  const inMemory = await open({ machines: 2 * size, inMemory: true })
  await inMemory.start(first)
  await inMemory.pass(SETTLE_MS)
  const surge = Math.ceil(size * SURGE)
  const replace = await costOf(inMemory, async () => {
    for (let at = 0; at < size; at += surge) {
      await inMemory.start(second.slice(at, at + surge))
      await inMemory.stop(first.slice(at, at + surge))
    }
  })
  await inMemory.stop(second)
  return { start, restart, replace }
}

async function costOf(fleet: Fleet, phase: () => Promise<void>): Promise<Cost> {
  const [dialsBefore, cpuBefore, began] = [fleet.dials, process.cpuUsage(), fleet.now()]
  await phase()
  const ms = fleet.now() - began
  await fleet.pass(SETTLE_MS)
  const { user, system } = process.cpuUsage(cpuBefore)
  return { dials: fleet.dials - dialsBefore, cpuMs: (user + system) / 1000, ms }
}
