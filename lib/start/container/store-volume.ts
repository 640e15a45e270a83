/** Finds a store in the container's own file system. Each replica would begin a fleet there, and hold every lock. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { outerAddresses } from '../../../transports/tcp/own-networks.js'
import { isLoopback } from '../../../transports/tcp/tcp-address.js'
import { type HealthCause, warningCause } from '../../model/health-causes.js'
import { attempt } from '../files.js'
import { isInContainer } from '../peer-variables.js'
import type { Variables } from '../variables.js'

const NEXT = 'Mount one named volume there in all containers. If this one is meant to be alone, set VIVARIUM_ALONE=1'

export interface Container {
  isInContainer(): boolean
  outerAddresses(): readonly string[]
  /** The text of /proc/self/mountinfo. */
  mounts(): string
}

const system: Container = { isInContainer, outerAddresses, mounts: () => readFileSync('/proc/self/mountinfo', 'utf8') }

/** Any mount counts as a volume: a container cannot see whether others share it. */
export function storeWithoutVolume(variables: Variables, address: string, container = system): HealthCause | undefined {
  const { store } = variables
  const directory = typeof store === 'string' ? attempt(() => fileURLToPath(store)) : undefined
  if (directory === undefined || !container.isInContainer()) return undefined
  if (variables.isOn('VIVARIUM_ALONE') || variables.text('NODE_ENV')?.toLowerCase() === 'test') return undefined
  // Loopback says that no other container is expected, unless this one has no other address to choose.
  if (isLoopback(address) && attempt(container.outerAddresses)?.length !== 0) return undefined
  if (attempt(() => mountOf(directory, container.mounts())) !== '/') return undefined
  const message = `the store ${directory} is on no volume, so no other container shares it, and it ends with this one`
  return { ...warningCause('alone', message), next: NEXT }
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
