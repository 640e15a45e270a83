/** Lets the programs of this build's benchmarks run with the package of another build. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from './root.ts'

/** The benchmarks take their loops and statistics from `vivarium bench`, which another version may lack. */
const FOLDERS = ['dist/benchmarks', 'dist/modules/lib/cli/bench']

/** @param checkout its `dist/lib/` has the other build */
export async function copyBenchmarks(checkout: string): Promise<void> {
  for (const folder of FOLDERS) await cp(join(ROOT, folder), join(checkout, folder), { recursive: true })
}
