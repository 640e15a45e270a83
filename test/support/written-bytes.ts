/** Damage to the zeros with which a write-ahead file is padded harms nothing, so tests aim at what is before them. */

/** How many bytes of a file of LevelDB are not padding. */
export function writtenBytes(name: string, content: Uint8Array): number {
  return name.endsWith('.log') ? content.findLastIndex(byte => byte !== 0) + 1 : content.length
}
