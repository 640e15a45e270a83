/**
 * How the member processes of a test reach each other. `loopback` has no faults.
 * The networks of test/faults/network can be partitioned. One uses network namespaces, the other a proxy.
 */
import type { TcpOptions } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'

/** From the first member to the second only. */
export type Direction = readonly [from: number, to: number]

/** Both directions between one side and each of the others. */
export function between(one: number, others: readonly number[]): Direction[] {
  return others.flatMap((other): Direction[] => [
    [one, other],
    [other, one],
  ])
}

export interface Network {
  /** The address of every member, in the order of their numbers, as in each member's list. */
  readonly addresses: readonly string[]
  listen(member: number): TcpOptions
  /** The command prefix that starts this member's process in its network. */
  prefix(member: number): readonly string[]
  /** Silently drops everything in these directions, and lets everything pass in all others. */
  cut(directions: readonly Direction[]): Promise<void>
  close(): Promise<void>
}

export async function loopback(members: number): Promise<Network> {
  const ports = await freePorts(members)
  return {
    addresses: ports.map(port => `tcp://127.0.0.1:${port}`),
    listen: member => ({ port: ports[member - 1]! }),
    prefix: () => [],
    cut: directions =>
      directions.length === 0 ? Promise.resolve() : Promise.reject(new Error('loopback has no cuts')),
    close: () => Promise.resolve(),
  }
}
