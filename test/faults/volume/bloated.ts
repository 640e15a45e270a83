/**
 * Release 0.7 writes to one znode until its volume is low. The present code must then free the space by itself.
 * Run by bloated.test.ts, on a tmpfs: `bloated.ts <mount point>`.
 */
import { randomBytes } from 'node:crypto'
import { statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { buildRelease, RELEASE_0_7 } from '../../release/upgrade/releases.ts'
import { folderBytes } from '../../support/peers/folder-bytes.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const MIB = 2 ** 20
const place = process.argv[2]!
const options = { id: 1, dataDir: join(place, 'data') }
const { blocks, bsize } = statfsSync(place)
const freeBytes = () => statfsSync(place).bavail * bsize
const logMib = () => Math.round(folderBytes(join(options.dataDir, 'log')) / MIB)
const former = await buildRelease(RELEASE_0_7, join(temporaryFolder('vivarium-bloated-'), 'release'))
const value = randomBytes(50_000)

let peer = await former.Peer.open(options)
const zk = await peer.client({ sessionTimeoutMs: 40_000 })
await zk.create('/state', value)
let version = 0
// The peer measures only once a second, and a tmpfs can fill up in that time.
while (freeBytes() > blocks * bsize * 0.11) ({ version } = await zk.set('/state', value))
await peer.close()
const before = logMib()
writeFileSync(join(place, 'other data'), Buffer.alloc(Math.max(0, freeBytes() - blocks * bsize * 0.09)))

peer = await Peer.open(options)
await until('a small log', () => logMib() < 120 && !peer.status.storageLow, 120_000)
await (await peer.client()).set('/state', value, { version })
await peer.close()

peer = await Peer.open(options)
const { value: data, stat } = await (await peer.client()).get('/state')
expect([value.equals(data!), stat.version]).to.deep.equal([true, version + 1])
await peer.close()
console.log(`log/ went from ${before} to ${logMib()} MiB`)
