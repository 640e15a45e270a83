/**
 * The recorded process: a fleet of one in memory, with a store in a directory. It sets one znode to growing numbers, and
 * writes each acknowledged number to a file. Some values are too large for a frame, so uploads confirm those.
 * Arguments: the store's URL, its secret, the file of acknowledgements, the sizes of the values (JSON).
 */
import { randomBytes } from 'node:crypto'
import { openSync, writeSync } from 'node:fs'
import { raw, start } from '../../../lib/index.ts'

const [store, secret, ackFile, sizes] = process.argv.slice(2) as [string, string, string, string]
const acks = openSync(ackFile, 'w')
const env = { VIVARIUM_STORE: store, VIVARIUM_SECRET: secret, VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_THREAD: '0' }
const zk = await start({ env: { ...env, VIVARIUM_STORE_BACKUP_MS: '500' }, timeout: 120_000 })
for (const [at, size] of (JSON.parse(sizes) as number[]).entries()) {
  const value = randomBytes(4 + size)
  value.writeUInt32BE(at + 1)
  await zk.withCodec(raw).set('/number', value, { upsert: true, timeout: 120_000 })
  writeSync(acks, `${at + 1}\n`)
}
await zk.close()
