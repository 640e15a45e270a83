/** Refuses a store that only this container or pod has. Each replica would begin a fleet there, and hold every lock. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isLoopback } from '../../../transports/tcp/tcp-address.ts'
import { attempt } from '../files.ts'
import { isInContainer } from '../peer-variables.ts'
import type { Variables } from '../variables.ts'

const NEXT = 'Mount one named volume there in all containers. If this one is the only container, set VIVARIUM_ALONE=1'
/** By the mounted folder. Docker, Podman and containerd name an anonymous volume by 64 hexadecimal digits. */
const UNSHARED: readonly (readonly [RegExp, string])[] = [
  [/\/volumes\/[\da-f]{64}(?:\/_data)?$/, 'an anonymous volume'],
  [/\/volumes\/kubernetes\.io~empty-dir\/[^/]+$/, 'an emptyDir'],
]

export interface Container {
  isInContainer(): boolean
  /** The text of /proc/self/mountinfo. */
  mounts(): string
}

const system: Container = { isInContainer, mounts: () => readFileSync('/proc/self/mountinfo', 'utf8') }

/**
 * Any other mount counts as a volume: a container cannot see whether others share it.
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
  const mount = attempt(() => mountOf(directory, container.mounts()))
  const volume = mount?.point === '/' ? 'no volume' : UNSHARED.find(([form]) => form.test(mount?.source ?? ''))?.[1]
  if (volume === undefined) return
  variables.refuse(
    `${sign ?? `this member has the address ${address}`}, and the store ${directory} is on ${volume}. ` +
      `No other replica shares it, and it ends with this one. ${NEXT}`,
  )
}

/** The directory may not exist yet. */
function mountOf(directory: string, mounts: string): { readonly point: string; readonly source: string } | undefined {
  const unescaped = (path = '') => path.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(Number(`0o${code}`)))
  const points = new Map(mounts.split('\n').map(line => [unescaped(line.split(' ')[4]), unescaped(line.split(' ')[3])]))
  let path = directory
  while (!existsSync(path) && path !== dirname(path)) path = dirname(path)
  for (path = realpathSync(path); !points.has(path); path = dirname(path)) if (path === dirname(path)) return undefined
  return { point: path, source: points.get(path)! }
}
