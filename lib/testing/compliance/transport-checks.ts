/** The compliance suite of lib/platform/transport/transport.ts. */
import { type Check, checksOf } from './check.js'
import { TransportBench, type TransportFixture } from './transport-bench.js'
import { dialling, listening, understanding } from './transport-dialling.js'
import { closing, ends } from './transport-ends.js'
import { backPressure, frames } from './transport-frames.js'
import { rawBytes } from './transport-unidentified.js'

/**
 * The checks that every transport must pass: complete frames in order, silence after the end, back-pressure, failed
 * dials, and no handles left open.
 *
 * @example
 * import { describe, it } from 'node:test'
 * import { transportChecks } from 'vivarium/testing/compliance'
 *
 * describe('my transport', () => {
 *   const checks = transportChecks({
 *     create: () => new MyTransport({ port: 0 }),
 *     createAt: address => new MyTransport({ port: Number(new URL(address).port) }),
 *     unusedAddress: () => 'mine://127.0.0.1:1',
 *   })
 *   for (const { name, run } of checks) it(name, run)
 * })
 */
export function transportChecks(fixture: TransportFixture): Check[] {
  const chapters = {
    frames,
    'back-pressure': backPressure,
    'an end': ends,
    dialling,
    understands: understanding,
    listening,
    close: closing,
  }
  const streams = fixture.connectRaw === undefined ? {} : { 'raw bytes': rawBytes }
  return checksOf({ ...chapters, ...streams }, () => new TransportBench(fixture))
}
