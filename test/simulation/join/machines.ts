/** Machines on virtual time whose peers have `join`. Machine N listens at `memory://N`, whatever its id becomes. */

import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import type { LogFields } from '../../../lib/platform/logger.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'

export const at = (...machines: readonly number[]): string[] => machines.map(machine => `memory://${machine}`)

export class Machines {
  readonly time = new VirtualTime()
  readonly world: VirtualEnsemble
  /** The incarnations of each first list with which a core has started. */
  readonly bootstraps = new Set<string>()
  /** The last reason for waiting that each machine has logged. */
  readonly waits = new Map<number, string>()
  /** Why starts have failed, crashes aside. */
  readonly errors = new Map<number, unknown>()
  readonly log: string[] = []
  onAdmitted: (machine: number) => void = () => undefined
  onNoteSaved: (machine: number) => void = () => undefined

  constructor(count: number, own: (machine: number) => Partial<PeerOptions>, seed = 1) {
    this.world = new VirtualEnsemble({
      ...{ timeline: this.time, seed, voters: count, networkMs: 1, diskMs: 2, own },
      logger: machine => {
        const say = (message: string, { why, ...fields }: LogFields = {}): void => {
          if (message === 'waiting to join') this.waits.set(machine, String(why))
          const { address } = fields
          if (message === 'admitted a member') this.onAdmitted(Number(String(address).split('//')[1]))
          this.log.push(`${this.time.now().toFixed()} machine ${machine}: ${message} ${why ?? Object.values(fields)}`)
        }
        return { debug() {}, info: say, warn: say, error: say }
      },
      observer: {
        started: (_, { config: { version, members } }) => {
          if (sameZxid(version, ZERO)) this.bootstraps.add(members.map(({ incarnation }) => incarnation).join())
        },
      },
      trace: line => line.endsWith(' saveNote') && this.onNoteSaved(Number(line.split(' ').at(-2))),
    })
  }

  machine(number: number): VirtualPeer {
    return this.world.peer(number as PeerId)
  }

  /** Starts those that are down. */
  start(...numbers: readonly number[]): void {
    for (const number of numbers) {
      const machine = this.machine(number)
      if (machine.process !== undefined && !machine.ended) continue
      machine.start().catch(error => hasCode(error, 'CLOSED') || this.errors.set(number, error))
    }
  }

  crash(...numbers: readonly number[]): void {
    for (const number of numbers) this.machine(number).crash(false)
  }

  /** Cuts these machines off from all others. */
  isolate(...numbers: readonly number[]): void {
    for (const other of this.world.peers.keys()) {
      for (const number of numbers.includes(other) ? [] : (numbers as PeerId[])) {
        this.world.network.block(number, other)
        this.world.network.block(other, number)
      }
    }
  }

  /** The machine serves, and the dynamic configuration lists it. */
  isMember(number: number): boolean {
    const { host, opened } = this.machine(number)
    if (!host?.core.status.serving) return false
    const { version, members } = host.core.status.appliedList
    return !sameZxid(version, ZERO) && members.some(({ id, leaving }) => id === opened?.id && !leaving)
  }

  async pass(ms: number): Promise<void> {
    await this.time.run(this.time.now() + ms)
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    if (await this.time.run(this.time.now() + 120_000, condition)) return
    throw new Error([`in vain: ${what}`, ...this.errors.values(), ...this.log.slice(-25)].join('\n'))
  }

  /** Starts the machines, and waits until they are members. */
  join(...numbers: readonly number[]): Promise<void> {
    this.start(...numbers)
    return this.until(`machines ${numbers} become members`, () => numbers.every(number => this.isMember(number)))
  }

  async settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => {
      isSettled = true
    })
    await this.until('a call ends', () => isSettled)
    return promise
  }
}
