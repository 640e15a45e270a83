/** Damage to the zero padding of a write-ahead file is harmless, so tests damage only the bytes before it. */

/** How many bytes of a file of LevelDB are not padding. */
export function writtenBytes(name: string, content: Uint8Array): number {
  return name.endsWith('.log') ? content.findLastIndex(byte => byte !== 0) + 1 : content.length
}
