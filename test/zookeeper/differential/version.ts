/** Compares versions of the reference, written as it reports them: 3.8.0. */

/** @param since the first versions with a change, in order, one for each line that got it; later lines have it, too */
export function hasChange(version: string, since: readonly string[]): boolean {
  const at = numberOf(version)
  const sameLine = since.map(numberOf).find(first => Math.floor(first / LINE) === Math.floor(at / LINE))
  return at >= (sameLine ?? numberOf(since.at(-1)!))
}

const LINE = 1000

function numberOf(version: string): number {
  const [major, minor, patch] = version.split('.').map(Number) as [number, number, number]
  return (major * LINE + minor) * LINE + patch
}
