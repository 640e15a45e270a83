/** Finds the ZooKeeper clients that npm-clients/install.mjs has installed. For benchmarks and tests. */
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { ROOT } from './root.ts'

export type NpmClient = 'node-zookeeper-client' | 'zookeeper'

const require = createRequire(import.meta.url)

/** The folder of the package, with the tests that it ships. */
export function folderOf(client: NpmClient): string {
  return path.join(ROOT, 'benchmarks/npm-clients/node_modules', client)
}

/** The exports of the package. */
export function load<Exports>(client: NpmClient): Exports {
  return require(folderOf(client))
}

/** Why the client cannot be used, or undefined if it can. */
export function whyAbsent(client: NpmClient): string | undefined {
  const remedy = '.ci/install npm-clients'
  if (!existsSync(folderOf(client))) return `${client} is not installed (${remedy})`
  try {
    load(client)
    return undefined
  } catch (error) {
    return `${client} does not load (${remedy}): ${(error as Error).message.split('\n')[0]}`
  }
}
