/**
 * Facts of this process and its machine for the four-letter words `envi` and `mntr`. They are not injected, since they
 * are only displayed and affect no decision.
 */
import { readdir, readFile } from 'node:fs/promises'
import { freemem, homedir, hostname, release, totalmem, type, userInfo } from 'node:os'
import { isShortage } from './descriptors.ts'

/** The limit as it was last read. Reading it needs a free descriptor. */
let knownMax: number | undefined

/** The number of open file descriptors, and its limit. Read from /proc, so undefined outside Linux. */
export async function openDescriptors(): Promise<{ readonly open: number; readonly max: number } | undefined> {
  try {
    const [open, limits] = await Promise.all([readdir('/proc/self/fd'), readFile('/proc/self/limits', 'utf8')])
    const max = /^Max open files +(\d+)/m.exec(limits)?.[1]
    knownMax = max === undefined ? undefined : Number(max)
    return knownMax === undefined ? undefined : { open: open.length, max: knownMax }
  } catch (error) {
    return knownMax !== undefined && isShortage(error) ? { open: knownMax, max: knownMax } : undefined
  }
}

/** Uses ZooKeeper's property names where they exist. */
export function processEnvironment(): readonly (readonly [name: string, value: string])[] {
  return [
    ['host.name', hostname()],
    ['node.version', process.versions.node],
    ['os.name', type()],
    ['os.arch', process.arch],
    ['os.version', release()],
    ['user.name', userName()],
    ['user.home', homedir()],
    ['user.dir', process.cwd()],
    ['os.memory.free', mebibytes(freemem())],
    ['os.memory.max', mebibytes(totalmem())],
    ['os.memory.total', mebibytes(process.memoryUsage.rss())],
  ]
}

/** The account may have no name, as in a container. */
function userName(): string {
  try {
    return userInfo().username
  } catch {
    return String(process.getuid?.() ?? '')
  }
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)}MB`
}
