/** Names the running kernel, within which a free file lock proves that its holders have ended. */
import { readFile } from 'node:fs/promises'
import { hostname, networkInterfaces } from 'node:os'

export const BOOT_ID = '/proc/sys/kernel/random/boot_id'

/** Undefined outside Linux, and under systemd's `ProcSubset=pid`. */
export function bootHere(): Promise<string | undefined> {
  return readFile(BOOT_ID, 'utf8').catch(() => undefined)
}

/** Equal for the containers of one machine. Without a boot id, the addresses tell a machine from its clone. */
export async function kernelHere(): Promise<string | undefined> {
  const boot = await bootHere()
  if (boot !== undefined) return boot
  try {
    const addresses = Object.values(networkInterfaces()).flatMap(all => all ?? [])
    // Temporary IPv6 addresses change by themselves.
    const lasting = addresses.map(({ mac, family, address }) => (family === 'IPv4' ? `${mac} ${address}` : mac))
    return [hostname(), ...new Set(lasting.sort())].join(' ')
  } catch {
    // Some sandboxes hide the interfaces.
    return undefined
  }
}
