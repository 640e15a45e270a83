/** Finds the contestants that install.ts has installed. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.js'

const FOLDER = join(ROOT, 'node_modules/.cache/bench-peers')
/** A release of ZooKeeper, with its jars in `lib`. */
export const ZOOKEEPER = join(FOLDER, 'zookeeper')
/** A link to the binary of the newest Node.js LTS. */
export const NODE = join(FOLDER, 'node')

export const ifInstalled = (path: string): string | undefined => (existsSync(path) ? path : undefined)
