/** Refuses a store in the container's own file system. Each replica would begin a fleet there, and hold every lock. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isLoopback } from '../../../transports/tcp/tcp-address.js'
import { attempt } from '../files.js'
import { isInContainer } from '../peer-variables.js'
import type { Variables } from '../variables.js'

const NEXT = 'Mount one named volume there in all containers. If this one is the only container, set VIVARIUM_ALONE=1'

export interface Container {
  isInContainer(): boolean
  /** The text of /proc/self/mountinfo. */
  mounts(): string
}

const system: Container = { isInContainer, mounts: () => readFileSync('/proc/self/mountinfo', 'utf8') }

/**
 * Any mount counts as a volume: a container cannot see whether others share it.
 * @param sign of production. Without one, a loopback address says that no other container is expected.
 */
export function refuseStoreOnNoVolume(
  variables: Variables,
  sign: string | undefined,
  address: string,
  container = system,
): void {
  const { store } = variables
  const directory = typeof store === 'string' ? attempt(() => fileURLToPath(store)) : undefined
  if (directory === undefined || variables.isTemporary || variables.isOn('VIVARIUM_ALONE')) return
  if ((sign === undefined && isLoopback(address)) || !container.isInContainer()) return
  if (attempt(() => mountOf(directory, container.mounts())) !== '/') return
  variables.refuse(
    `${sign ?? `this member has the address ${address}`}, and the store ${directory} is on no volume. ` +
      `No other container shares it, and it ends with this one. ${NEXT}`,
  )
}

/** The directory may not exist yet. */
function mountOf(directory: string, mounts: string): string | undefined {
  const unescaped = (path = '') => path.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(Number(`0o${code}`)))
  const points = new Set(mounts.split('\n').map(line => unescaped(line.split(' ')[4])))
  let path = directory
  while (!existsSync(path) && path !== dirname(path)) path = dirname(path)
  for (path = realpathSync(path); !points.has(path); path = dirname(path)) if (path === dirname(path)) return undefined
  return path
}
