/** The peers' clients for Node.js, which `.ci/install bench-clients` installs. */
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { ROOT } from '../root.ts'

const FOLDER = join(ROOT, 'benchmarks/peers/clients')

export const requireClient = createRequire(join(FOLDER, 'package.json'))

/** Empty if they are installed. */
export function whyNoClients(): string[] {
  if (existsSync(join(FOLDER, 'node_modules'))) return []
  return ['the clients of Redis, PostgreSQL, ZooKeeper and etcd are absent: .ci/install bench-clients']
}

/** @example clientVersion('pg') // 'pg 8.23.1' */
export function clientVersion(name: string): string {
  return `${name} ${requireClient('./package.json').dependencies[name]}`
}
