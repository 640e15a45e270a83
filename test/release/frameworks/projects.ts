/** Temporary projects that have installed the packed package. They are outside the repository and its node_modules. */
import { cpSync, readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { root } from '../../support/built.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { npmInstall, pack } from '../bundlers/project.ts'

let tarball: Promise<string> | undefined
let former: string | undefined

/**
 * Returns the folder of a new project, and removes the former one meanwhile. At the exit, all would take minutes.
 * @param more other fields of package.json
 */
export async function install(dependencies: Readonly<Record<string, string>>, more = {}): Promise<string> {
  tarball ??= pack(temporaryFolder())
  if (former !== undefined) void rm(former, { recursive: true, force: true, maxRetries: 10 })
  const project = temporaryFolder()
  former = project
  await npmInstall(project, { ...dependencies, vivarium: `file:${await tarball}` }, more)
  return project
}

/** Returns the folder of a copy of the example, with what its package.json lists, or these versions. */
export async function installExample(example: string, versions = {}): Promise<string> {
  const source = join(root, example)
  const { dependencies, ...more } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'))
  const project = await install({ ...dependencies, ...versions }, more)
  const leftOut = ['package.json', 'package-lock.json', 'node_modules', 'dist', '.next']
  cpSync(source, project, { recursive: true, filter: file => !leftOut.includes(basename(file)) })
  return project
}
