/** A loop copies fewer bytes about as fast as `set` does, and needs no view of 100 bytes on the heap. */
const LOOP_MAX = 128

/** Copies from[start, end) to another buffer. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start > LOOP_MAX) to.set(new Uint8Array(from.buffer, from.byteOffset + start, end - start), at)
  else for (let n = 0; n < end - start; n++) to[at + n] = from[start + n]!
}
