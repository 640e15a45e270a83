/** The contestant `former`: this version's instance with the package of another built checkout. */
import { cp, readFile, symlink } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { copyBenchmarks } from '../../other-build.ts'

/** Writes only to `folder`. Resolves with the instance's program, and the version of the package. */
export async function formerInstance(checkout: string, folder: string): Promise<{ program: string; version: string }> {
  await copyBenchmarks(folder)
  await cp(join(checkout, 'package.json'), join(folder, 'package.json'))
  await symlink(resolve(checkout, 'dist/lib'), join(folder, 'dist/lib'), 'junction')
  const { version } = JSON.parse(await readFile(join(folder, 'package.json'), 'utf8'))
  return { program: join(folder, 'dist/benchmarks/questions/everyday/instance.js'), version }
}
