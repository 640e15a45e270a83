/** A base port such that base + 1 … base + count are free on loopback at this moment. */
import { freePorts } from '../support/free-ports.js'

export async function freeBasePort(count: number): Promise<number> {
  return (await freePorts(count))[0]! - 1
}
