/** LevelDB's class. Importing this file loads the native part. */
import type * as LevelPackage from 'classic-level'
import { loadLevel } from './load-level.ts'

export const { Level } = loadLevel()
export type Level<K = string, V = string> = LevelPackage.ClassicLevel<K, V>
