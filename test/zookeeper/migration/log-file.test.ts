/** Logs that no healthy ZooKeeper writes: cut or damaged at every byte, or with a wrong digest. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { EMPTY_ZNODE } from '../../../lib/cli/migration/tree-copy.ts'
import { readDataDir } from '../../../lib/cli/migration/zookeeper/data-dir.ts'
import { FuzzyTree } from '../../../lib/cli/migration/zookeeper/fuzzy-tree.ts'
import { recordsOf } from '../../../lib/cli/migration/zookeeper/log-file.ts'
import { decodeTxn } from '../../../lib/cli/migration/zookeeper/logged-txn.ts'
import { UNLISTED_ACL } from '../../../lib/cli/migration/zookeeper/snapshot-reader.ts'
import { adler32 } from '../../../lib/zookeeper/jute/adler32.ts'
import { OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import { JuteWriter } from '../../../lib/zookeeper/jute/writer.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { exits } from './trees.ts'

const HEADER = Buffer.concat([Buffer.from('ZKLG\0\0\0\x02'), Buffer.alloc(8)])
const PADDING = Buffer.alloc(5000)

function recordOf(txn: Uint8Array): Buffer {
  const head = Buffer.alloc(12)
  head.writeUInt32BE(adler32(txn), 4)
  head.writeUInt32BE(txn.length, 8)
  return Buffer.concat([head, txn, Buffer.from('B')])
}

/** A txn of a session of the server with the id 255. */
function txn(counter: number, type: number, ...fields: readonly (string | number | boolean)[]): Buffer {
  const writer = new JuteWriter()
  for (const field of [0xff001234 | 0, 1, 0, 0, counter, 0, 1000, type, ...fields]) {
    if (typeof field === 'string') writer.text(field)
    else if (typeof field === 'number') writer.int(field)
    else writer.bool(field)
  }
  return recordOf(writer.take())
}

function create(counter: number, path: string, ephemeral: boolean, ...digest: number[]): Buffer {
  return txn(counter, OpCode.create, path, 'data', 1, 31, 'world', 'anyone', ephemeral, counter, ...digest)
}

describe("ZooKeeper's log", function () {
  this.timeout(120_000)
  const folder = testFolder()

  const write = (...parts: Buffer[]) => {
    // ext4 syncs a file that is truncated and written again.
    rmSync(join(folder, 'log.1'), { force: true })
    writeFileSync(join(folder, 'log.1'), Buffer.concat(parts))
  }
  const lengths = () => [...recordsOf(join(folder, 'log.1'), () => {})].map(record => record.length)
  const first = create(1, '/a', false)
  const whole = Buffer.concat([HEADER, first, create(2, '/B', false)])

  it('gives the finished records when it is cut at any byte', () => {
    for (let length = 0; length < whole.length; length++)
      for (const padding of [[], [PADDING]]) {
        write(whole.subarray(0, length), ...padding)
        expect(lengths(), `at ${length}`).to.have.length(length < HEADER.length + first.length ? 0 : 1)
      }
  })

  it('never takes a flipped bit for a torn tail, also in the last record', () => {
    for (let bit = 8 * HEADER.length; bit < 8 * whole.length; bit++) {
      const damaged = Buffer.from(whole)
      damaged[bit >> 3]! ^= 1 << (bit & 7)
      write(damaged, PADDING)
      expect(lengths, `bit ${bit}`).to.throw('an unreadable record')
    }
  })

  it('never takes a zeroed block for its end', () => {
    write(HEADER, first, PADDING, first)
    expect(lengths).to.throw('an unreadable record')
  })

  it('gives records that are larger than one read', () => {
    const sizes = [700_000, 700_000, 2_000_000, 1]
    write(HEADER, ...sizes.map(size => recordOf(Buffer.alloc(size, 1))))
    expect(lengths()).to.deep.equal(sizes)
  })

  it('is replayed in the form of 3.4: without a snapshot, digests, or the paths of a closed session', async () => {
    write(HEADER, first, create(2, '/ephemeral', true), txn(3, OpCode.closeSession))
    const { znodes } = await readDataDir(folder)
    expect([...znodes.keys()]).to.deep.equal(['/', '/a', '/zookeeper', '/zookeeper/quota'])
    expect(znodes.get('/')).to.deep.include({ cversion: 2, pzxid: { epoch: 0, counter: 3 } })
  })

  it('resets a znode that a fuzzy snapshot has from a later moment', () => {
    const late = { ...EMPTY_ZNODE, acl: UNLISTED_ACL, version: 7 }
    const znodes = new Map([
      ['/', EMPTY_ZNODE],
      ['/a', late],
    ])
    new FuzzyTree(znodes).apply(decodeTxn(first.subarray(12, -1)))
    expect(znodes.get('/a')).to.deep.include({ acl: EMPTY_ZNODE.acl, version: 0 })
    expect(znodes.get('/')!.cversion).to.equal(1)
  })

  it('is refused with a txn of an unknown type, and with a wrong digest unless that is accepted', async () => {
    const words = ['import', folder, '--data-dir', join(folder, 'new')]
    write(HEADER, first, txn(2, 99))
    expect((await exits(65, words)).stderr).to.include('unknown type 99')
    write(HEADER, create(1, '/a', false, 2, 0, 1))
    expect((await exits(65, words)).stderr).to.include('does not have the digest')
    await exits(0, [...words, '--ignore-digest'])
  })
})
