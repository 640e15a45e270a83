/** Finds the contestants that install.ts has installed. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.js'

const FOLDER = join(ROOT, 'node_modules/.cache/bench-peers')
/** A release of ZooKeeper, with its jars in `lib`. */
export const ZOOKEEPER = join(FOLDER, 'zookeeper')
/** The published figures are from the first version. The second is the oldest that vivarium supports. */
export const NODES = { 'node-24': '24.24.0', 'node-20': '20.20.2' } as const
/** A link to the binary. It is alone in its folder, which can therefore go into PATH. */
export const nodeBinary = (name: string): string => join(FOLDER, name, 'node')

export const ifInstalled = (path: string): string | undefined => (existsSync(path) ? path : undefined)
