/** Reading a backup that is truncated, changed, forged, or opened with another key. */
import { readFile } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { expect } from 'chai'
import { restoredZxid } from '../../../../lib/cli/migration/restore.ts'
import { HEADER_BYTES, newHeader, secretOf } from '../../../../lib/host/backup/backup-header.ts'
import { readBackup } from '../../../../lib/host/backup/read-backup.ts'
import { Peer, text } from '../../../../lib/index.ts'
import { crc32 } from '../../../../lib/model/codec/checksum.ts'
import { EPOCHS_END, epochAt, fenceOf } from '../../../../lib/model/fence.ts'
import { zxid, zxidFromBigint, zxidToBigint } from '../../../../lib/model/zxid.ts'
import { inPathOrder } from '../../../../lib/storage/snapshot-chunks.ts'
import { contentsOf } from '../../../release/golden/contents.ts'
import { addLarge, backupOf, KEY, znodesIn } from '../../../support/peers/backups.ts'
import { codeOf } from '../../../support/refusal.ts'

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes)
  copy[at]! ^= 1 << (at % 8)
  return copy
}

/** The header, then each frame. */
function partsOf(bytes: Buffer): Buffer[] {
  const parts = [bytes.subarray(0, HEADER_BYTES)]
  for (let at = HEADER_BYTES; at < bytes.length; at += parts.at(-1)!.length)
    parts.push(bytes.subarray(at, at + 8 + bytes.readUInt32BE(at)))
  return parts
}

describe('a backup file', () => {
  let small: Buffer
  let plain: Buffer
  let encrypted: Buffer
  let twin: Buffer
  before(async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:', ensemble: 'the-shop' })
    const zk = await peer.client({ codec: text })
    for (const path of ['/a', '/a-b', '/a/password']) await zk.create(path, 'swordfish')
    small = await backupOf(peer)
    await addLarge(zk, 3)
    plain = await backupOf(peer)
    encrypted = await backupOf(peer, { key: KEY })
    twin = await backupOf(peer, { key: KEY })
  })

  it('is read in pieces of any size', async () => {
    const summary = await readBackup(Readable.from([...small].map(byte => Buffer.of(byte))), undefined)
    expect(summary).to.include({ ensemble: 'the-shop', znodes: 3, bytes: small.length, encrypted: false })
  })

  it('B2: is truncated wherever it is cut, and damaged wherever a bit changes', async () => {
    for (let at = 0; at < small.length; at++) {
      expect(await codeOf(znodesIn(small.subarray(0, at))), `${at}`).to.equal('BACKUP_TRUNCATED')
      expect(await codeOf(znodesIn(flipped(small, at))), `${at}`).to.equal(at < 16 ? 'FILE_INVALID' : 'BACKUP_DAMAGED')
    }
    expect(await codeOf(znodesIn(Buffer.concat([small, small])))).to.equal('BACKUP_DAMAGED')
  })

  it('shows nothing of its contents if it is encrypted', async () => {
    for (const word of ['swordfish', 'password', 'the-shop'])
      expect([plain.includes(word), encrypted.includes(word)], word).to.deep.equal([true, false])
    expect(await znodesIn(encrypted, KEY)).to.deep.equal(await znodesIn(plain))
  })

  it('B2: distinguishes a wrong key from damage and from truncation', async () => {
    const parts = partsOf(encrypted)
    const cases: [string, Buffer, string | undefined][] = [
      ['BACKUP_KEY_WRONG', encrypted, `${KEY}!`],
      ['BACKUP_KEY_WRONG', encrypted, undefined],
      ['BACKUP_KEY_WRONG', plain, KEY],
      ['BACKUP_DAMAGED', flipped(encrypted, 20), KEY],
      ['BACKUP_DAMAGED', flipped(encrypted, encrypted.length - 1), KEY],
      ['BACKUP_DAMAGED', Buffer.concat(parts.with(3, partsOf(twin)[3]!)), KEY],
      ['BACKUP_DAMAGED', Buffer.concat(parts.toSpliced(3, 1)), KEY],
      ['BACKUP_TRUNCATED', Buffer.concat(parts.slice(0, -1)), KEY],
    ]
    for (const [index, [code, bytes, key]] of cases.entries())
      expect(await codeOf(znodesIn(bytes, key)), `case ${index}`).to.equal(code)
  })

  it('never uses a nonce twice', async () => {
    const { frames } = await newHeader(secretOf(KEY))
    expect(frames.seal(small)).to.not.deep.equal(frames.seal(small))
  })

  it('is damaged if intact frames do not make the tree', async () => {
    const records = partsOf(plain)
      .slice(1)
      .map(frame => frame.subarray(8, -16))
    const resealed = async (changed: readonly Buffer[]) => {
      const { header, frames } = await newHeader(undefined)
      return codeOf(znodesIn(Buffer.concat([header, ...changed.map(record => frames.seal(record))])))
    }
    expect(await resealed(records)).to.equal('OK')
    const wrong = {
      'a chunk is missing': records.toSpliced(2, 1),
      'two chunks are swapped': records.toSpliced(2, 2, records[3]!, records[2]!),
      'no head': records.slice(1),
      'two heads': [records[0]!, ...records],
    }
    for (const [what, changed] of Object.entries(wrong))
      expect(await resealed(changed), what).to.equal('BACKUP_DAMAGED')
  })

  it('is refused if it has a later format', async () => {
    const later = Buffer.from(small).fill(2, 16, 17)
    later.writeUInt32BE(crc32(later, 0, 50), 50)
    expect(await codeOf(znodesIn(later))).to.equal('DATA_TOO_NEW')
  })

  it('of format 1 is read by every release', async () => {
    const golden = (name: string) => readFile(new URL(`../../../release/golden/${name}`, import.meta.url))
    const znodes = await znodesIn(await golden('0.1-members/plain.backup'))
    expect(await znodesIn(await golden('0.1-members/encrypted.backup'), KEY)).to.deep.equal(znodes)
    const { served } = await contentsOf('0.1-members')
    const paths = served.nodes.map(([path]: [string]) => path)
    expect([...znodes.keys()].filter(path => path !== '/zookeeper/config')).to.deep.equal(paths)
    expect(znodes.get('/epoch')).to.include({ data: 'two' })
  })
})

describe('the key of a backup', () => {
  it('is the same however an editor has saved it', () => {
    const utf16 = () => Buffer.from(`\ufeff${KEY}\r\n`, 'utf16le')
    const texts = [`${KEY}\n`, `\ufeff${KEY}\r\n`, ` ${KEY}\n\n`, KEY.normalize('NFD')]
    for (const key of [...texts, ...texts.map(each => Buffer.from(each)), utf16(), utf16().swap16()])
      expect(secretOf(key)).to.deep.equal(Buffer.from(KEY))
    expect(secretOf(`${KEY}\r\n${KEY}`)).to.deep.equal(secretOf(`${KEY}\n${KEY}`))
  })

  it('keeps every byte of binary data', () => {
    const key = Buffer.from(`20${'80'.repeat(30)}0a`, 'hex')
    expect(secretOf(key)).to.deep.equal(key)
  })

  it('is refused if it is short, blank, huge or no key', () => {
    for (const key of ['', 'short', ' '.repeat(40), 'x'.repeat(70_000), undefined, null, 7])
      expect(() => secretOf(key)).to.throw(/^BAD_ARGUMENTS/)
  })
})

describe('the zxid of a restored ensemble', () => {
  const backup = { zxid: 0x700000005n, takenAt: 1_000_000 }
  it('skips an epoch for each second of age, and leaves epochs whatever the clock shows', () => {
    expect(restoredZxid(backup, 1_060_000).epoch).to.equal(1067)
    expect(restoredZxid(backup, 0).epoch).to.equal(1007)
    expect(restoredZxid(backup, 1e15).epoch).to.be.below(EPOCHS_END - 1e8)
  })
  it('J6: is that of the clock for a backup in high epochs, also after a named fence', () => {
    const [takenAt, now] = [1_800_000_000_000, 1_800_000_060_000]
    const last = zxid(epochAt(takenAt), 5)
    for (const after of [undefined, last, zxidFromBigint(BigInt(fenceOf(last)))])
      expect(restoredZxid({ zxid: zxidToBigint(last), takenAt }, now, after).epoch).to.equal(epochAt(now) - 1)
  })
  it('passes a named zxid, and stays positive for Java', () => {
    expect(restoredZxid(backup, 0, zxid(5000, 9)).epoch).to.equal(6000)
    expect(() => restoredZxid(backup, 0, zxid(2 ** 31 - 1, 0))).to.throw(/^BAD_ARGUMENTS/)
  })
})

describe('the znodes of a large store in memory', () => {
  it('come in the order of their bytes', () => {
    const entries = Array.from(
      { length: 20_000 },
      (_, n) => [`/${'aé☃\uf900'[n % 4]}${(n * 7919) % 20_000}`, n] as const,
    )
    const sorted = entries.toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
    expect([...inPathOrder(entries)].join()).to.equal(sorted.join())
  })
})
