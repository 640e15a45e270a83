/** A program of release 0.9 that uses its new options. It compiles with that release, so change nothing. */
import { type Client, type SharedMapOptions, sharedMap, sharedValue } from 'vivarium'
import { z } from 'zod'

const Token = z.object({ exp: z.number() })

export const options: SharedMapOptions<{ exp: number }> = {
  ttl: 600_000,
  expiresAt: token => new Date(token.exp * 1000),
  onInvalid: 'throw',
}

export async function isRevoked(zk: Client, id: string): Promise<boolean> {
  const revoked = await sharedMap(zk, '/revoked', { ...options, schema: Token })
  const codes = await sharedMap<string>(zk, '/codes', { ttl: 1000, expiresAt: () => undefined })
  const count = await sharedValue(zk, '/count', { initial: 0, onInvalid: 'ignore' })
  return revoked.has(id) || codes.size > count.value
}
