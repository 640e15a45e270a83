/**
 * The position of a transaction in the total order: the leader's epoch, then a counter from 1 in each epoch.
 * It is a pair of uint32, because a double or bigint would slow down writes. The public API shows a bigint.
 * ZooKeeper: epoch << 32 | counter. Zab paper: "zxid".
 */
export interface Zxid {
  readonly epoch: number
  readonly counter: number
}

export const MAX_EPOCH = 0xffffffff
export const MAX_COUNTER = 0xffffffff
export const ZERO: Zxid = Object.freeze({ epoch: 0, counter: 0 })

export function zxid(epoch: number, counter: number): Zxid {
  return { epoch, counter }
}

export function isZxid(value: unknown): value is Zxid {
  const { epoch, counter } = (value ?? {}) as Partial<Zxid>
  return [epoch, counter].every(part => typeof part === 'number' && part >>> 0 === part)
}

/** Negative if `a` is before `b`, zero if they are equal, positive if `a` is after `b`. */
export function compareZxid(a: Zxid, b: Zxid): number {
  return a.epoch !== b.epoch ? a.epoch - b.epoch : a.counter - b.counter
}

/** Whether two zxids are equal. */
export function sameZxid(a: Zxid, b: Zxid): boolean {
  return a.counter === b.counter && a.epoch === b.epoch
}

/** Whether `a` is a later zxid than `b`. */
export function isAfter(a: Zxid, b: Zxid): boolean {
  return a.epoch > b.epoch || (a.epoch === b.epoch && a.counter > b.counter)
}

export function isAtMost(a: Zxid, b: Zxid): boolean {
  return !isAfter(a, b)
}

export function earlier(a: Zxid, b: Zxid): Zxid {
  return isAfter(a, b) ? b : a
}

export function later(a: Zxid, b: Zxid): Zxid {
  return isAfter(b, a) ? b : a
}

export function zxidToBigint(value: Zxid): bigint {
  // `asUintN` changes no value. It lets V8 compute in a register, without a bigint for each step.
  return BigInt.asUintN(64, BigInt(value.epoch) * 0x100000000n + BigInt(value.counter))
}

/** Reverses `zxidToBigint`. */
export function zxidFromBigint(value: bigint): Zxid {
  return zxid(Number(value >> 32n), Number(value & 0xffffffffn))
}

/**
 * Formats a zxid as ZooKeeper does: `0x` and the 64 bits without leading zeros.
 * @example formatZxid(zxid(1, 10)) // '0x10000000a'
 */
export function formatZxid(value: Zxid): string {
  if (value.epoch === 0) return `0x${value.counter.toString(16)}`
  return `0x${value.epoch.toString(16)}${value.counter.toString(16).padStart(8, '0')}`
}

/** Takes 8 bytes: the epoch, then the counter. */
export function setZxid(view: DataView, at: number, { epoch, counter }: Zxid): void {
  view.setUint32(at, epoch)
  view.setUint32(at + 4, counter)
}

export function getZxid(view: DataView, at: number): Zxid {
  return { epoch: view.getUint32(at), counter: view.getUint32(at + 4) }
}
