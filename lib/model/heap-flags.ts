/** Reads the sizes of the heap from the flags of Node.js. */

/** The last value of `--max-NAME`. NaN without one. */
export function heapFlag(flags: string, name: string): number {
  const found = flags.replaceAll('_', '-').matchAll(new RegExp(`--max-${name}[= ]"?([\\d.e]+)`, 'g'))
  return Number([...found].at(-1)?.[1])
}

/**
 * The size of the old generation in MiB. NaN if no flag sets it. Node.js prefers a percentage to a size.
 * @param containerBytes the memory limit of this process. It is 0, undefined or huge without one.
 */
export function oldSpaceMiB(flags: string, containerBytes: number | undefined, machineBytes: number): number {
  const memoryMiB = Math.floor(Math.min(containerBytes || machineBytes, machineBytes) / 2 ** 20)
  return (
    Math.floor((memoryMiB * heapFlag(flags, 'old-space-size-percentage')) / 100) || heapFlag(flags, 'old-space-size')
  )
}
