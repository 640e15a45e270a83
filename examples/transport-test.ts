// Tests a transport of one's own with the checks that those of vivarium pass.
import { describe, it } from 'node:test'
import { transportChecks } from 'vivarium/testing/compliance'
import { HttpUpgradeTransport } from './http-upgrade-transport.ts'

const checks = transportChecks({
  create: () => new HttpUpgradeTransport(0),
  createAt: address => new HttpUpgradeTransport(Number(new URL(address).port)),
  unusedAddress: () => 'http://127.0.0.1:1',
})

describe('the transport over HTTP', () => {
  for (const { name, run } of checks) it(name, run)
})
