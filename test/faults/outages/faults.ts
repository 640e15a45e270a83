/** What can happen to a member. A fault resolves, once it has begun, with the function that ends it. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rm, statfs, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { FaultRandom } from '../fault-random.ts'
import { between, type Direction } from '../harness/network.ts'
import type { ProxyNetwork } from '../network/proxy.ts'
import type { Ensemble, Member } from './ensemble.ts'

type Cure = () => Promise<unknown>
export type Fault = (victim: Member, ensemble: Ensemble, random: FaultRandom) => Promise<Cure>
type Range = readonly [lowMs: number, highMs: number]

export const freeze: Fault = async victim => {
  victim.signal('SIGSTOP')
  return async () => victim.signal('SIGCONT')
}

function blocking(pauseMs?: number): Fault {
  return async (victim, { directory }) => {
    const file = join(directory, 'blocked')
    await writeFile(file, '')
    await victim.order('blockWhile', file, pauseMs)
    return () => rm(file)
  }
}

export const block = blocking()
export const compute = blocking(0)

function cut(directionsOf: (victim: number, other: number, leader: number) => Direction[]): Fault {
  return async ({ id }, { network, members, leader }) => {
    await network.cut(members.flatMap(other => (other.id === id ? [] : directionsOf(id, other.id, leader.id))))
    return () => network.cut([])
  }
}

const bothWays = (a: number, b: number) => between(a, [b])
export const cutOff = cut(bothWays)
export const onlySends = cut((victim, other) => [[other, victim]])
export const onlyReceives = cut((victim, other) => [[victim, other]])
export const cutFromLeader = cut((victim, other, leader) => (other === leader ? bothWays(victim, other) : []))
export const cutFromFollowers = cut((victim, other, leader) => (other === leader ? [] : bothWays(victim, other)))

/** Leaves a twentieth of the member's disk free. By default a disk is low with less than a tenth. */
export const fillDisk: Fault = async ({ id }, ensemble) => {
  const ballast = join(ensemble.volumeOf(id), 'ballast')
  const { blocks, bavail, bsize } = await statfs(ensemble.volumeOf(id))
  if (blocks * bsize > 2 ** 26) throw new Error(`${ballast} is not on a small disk of this test`)
  await writeFile(ballast, Buffer.alloc((bavail - Math.ceil(blocks / 20)) * bsize))
  return () => rm(ballast)
}

/** Delays each piece of each link by 80 ± 20 ms. */
export const distance: Fault = async (_, { network }, random) => {
  const { shaping } = network as ProxyNetwork
  shaping(() => ({ delayMs: random.integer(60, 100) }))
  return async () => shaping(() => undefined)
}

/** Ten processes that compute. The load average approaches their number. */
export const load: Fault = async () => {
  const busy = Array.from({ length: 10 }, () => spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' }))
  const ended = Promise.all(busy.map(child => once(child, 'exit')))
  return () => {
    for (const child of busy) child.kill('SIGKILL')
    return ended
  }
}

export function blockOften(blockMs: number, calmMs: number): Fault {
  return async victim =>
    repeat(async () => {
      await victim.order('blockFor', blockMs)
      await pause(calmMs)
    })
}

/** The fault comes and goes, for random times. */
export function flapping(fault: Fault, lasts: Range, rests: Range): Fault {
  return async (victim, ensemble, random) =>
    repeat(async () => {
      const cure = await fault(victim, ensemble, random)
      await pause(random.integer(...lasts))
      await cure()
      await pause(random.integer(...rests))
    })
}

export function everywhere(fault: Fault): Fault {
  return async (_, ensemble, random) => {
    const cures = await Promise.all(ensemble.members.map(member => fault(member, ensemble, random)))
    return () => Promise.all(cures.map(cure => cure()))
  }
}

function repeat(step: () => Promise<void>): Cure {
  let goesOn = true
  const repeating = (async () => {
    while (goesOn) await step()
  })()
  // The cure reports an error.
  repeating.catch(() => {})
  return () => {
    goesOn = false
    return repeating
  }
}
