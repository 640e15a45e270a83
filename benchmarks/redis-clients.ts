/** Loads the clients of Redis that `.ci/install bench-clients` has installed, with the types that are used. */
import type { Adapter } from 'socket.io-adapter'
import { requireClient } from './peers/clients.ts'

export interface RedisClient {
  ping(): Promise<string>
  publish(channel: string, message: string): Promise<number>
  subscribe(channel: string): Promise<unknown>
  on(event: 'message', listener: (channel: string, message: string) => void): void
  quit(): Promise<unknown>
}

export interface FlexibleLimiter {
  /** Rejects with an Error if Redis fails, and with another object for a refusal. */
  consume(key: string): Promise<unknown>
}

/** @param inFlight with more than one call in flight, the calls of an event-loop turn share a write to the socket */
export async function openRedis(port: number, inFlight: number): Promise<RedisClient> {
  const { Redis } = requireClient('ioredis')
  const client: RedisClient = new Redis({ host: '127.0.0.1', port, enableAutoPipelining: inFlight > 1 })
  await client.ping()
  return client
}

export function redisAdapter(publisher: RedisClient, subscriber: RedisClient, key: string): () => Adapter {
  return requireClient('@socket.io/redis-adapter').createAdapter(publisher, subscriber, { key })
}

/** With its cache of refused keys, so that a refusal needs no request either. */
export function flexibleLimiter(
  storeClient: RedisClient,
  name: string,
  limit: number,
  windowMs: number,
): FlexibleLimiter {
  const { RateLimiterRedis } = requireClient('rate-limiter-flexible')
  const options = { keyPrefix: name, points: limit, duration: windowMs / 1000, inMemoryBlockOnConsumed: limit }
  return new RateLimiterRedis({ storeClient, ...options })
}
