/** Finds the contestants that install.ts has installed. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'

const FOLDER = join(ROOT, 'node_modules/.cache/bench-peers')
/** A release of ZooKeeper, with its jars in `lib`. */
export const ZOOKEEPER = join(FOLDER, 'zookeeper')

export const ifInstalled = (path: string): string | undefined => (existsSync(path) ? path : undefined)
