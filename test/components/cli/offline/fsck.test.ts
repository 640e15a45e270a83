/** `fsck` reports each kind of damage, classifies it as a starting peer would, and changes nothing. */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { cp, mkdir, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { Level } from 'level'
import { type FsckReport, fsck } from '../../../../lib/cli/offline/fsck.ts'
import { recover } from '../../../../lib/cli/offline/recover.ts'
import { hasCode, Peer, type PeerId } from '../../../../lib/index.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { groupKey, nodeKey, packsOf } from '../../../../lib/storage/level/leveldb/keys.ts'
import { recordsIn } from '../../../../lib/storage/level/leveldb/level-records.ts'
import { proposals } from '../../../../lib/testing/compliance/storage-values.ts'
import { builtFile } from '../../../support/built.ts'
import { vivarium } from '../../../support/command-line.ts'
import { type DataDir, flipped } from '../../../support/peers/data-dir.ts'
import { fingerprint, makeUsed, usedDirectory } from './data-directories.ts'

const goldenOf = (version: string) => join(import.meta.dirname, `../../../release/golden/${version}/directory`)
const golden = goldenOf('0.1')
const main = builtFile('lib', 'cli', 'main.js')

describe('vivarium fsck', () => {
  const used = usedDirectory()
  const { examiner } = used
  let data: DataDir
  beforeEach(() => {
    data = used.data
  })

  /** Runs `fsck` and checks that it has changed nothing. */
  async function look(): Promise<FsckReport & { readonly text: string }> {
    const before = await fingerprint(data.location)
    const report = await fsck(data.location, examiner)
    expect(await fingerprint(data.location)).to.equal(before)
    return { ...report, text: report.lines.join('\n') }
  }
  const edit = async (file: string, change: (bytes: Buffer) => Uint8Array) =>
    writeFile(file, change(await readFile(file)))
  const startsAlone = async (): Promise<boolean> => {
    const peer = await Peer.open({ id: 1, ensemble: 'shop', dataDir: data.location }).catch(() => undefined)
    await peer?.close()
    return peer !== undefined
  }

  it('finds a closed directory sound, reports all its contents, and changes no byte', async () => {
    const { verdict, lines } = await look()
    expect(lines.map(line => line.replace(/[0-9a-f]{32}|\d+ bytes|digest \w{16}/, '…'))).to.deep.equal([
      'identity: peer 1 of the ensemble "shop", incarnation …',
      'owner: none',
      'mark: 0x20000000c of generation 1, epochs accepted 2, current 2',
      'committed: at least up to 0x20000000c',
      'log: epochs accepted 2, current 2',
      'log: after 0x0, 24 transactions in 24 groups, …; checksums and chain hold',
      '  epoch 1: 0x100000001 to 0x10000000c',
      '  epoch 2: 0x200000001 to 0x20000000c',
      'tree: checkpoint 1 at 0x10000000c, generation 1: 11 znodes, 0 sessions',
      'tree: …, as saved',
      'last intact: 0x20000000c',
      'verdict: sound',
    ])
    expect(verdict).to.equal('sound')
  })

  it('reads what earlier releases wrote, packs of znodes too, and finds one of those damaged', async () => {
    for (const version of ['0.1', '0.1-packs']) {
      await rm(data.location, { recursive: true })
      await cp(goldenOf(version), data.location, { recursive: true })
      const { verdict, text } = await look()
      expect(verdict, text).to.equal('sound')
      expect(text).to.include('generation 2: 50 znodes, 2 sessions')
    }
    await data.raw('tree', async database => {
      const [[key, value]] = (await database.iterator(packsOf(2)).all()) as [[Buffer, Buffer]]
      await database.put(key, flipped(value, 40))
    })
    const { verdict, text } = await look()
    expect(verdict).to.equal('mendable')
    expect(text).to.match(/the pack of "\/": .*checksum mismatch/)
  })

  it('D9: detects a missing quota by the digest of the system znodes', async () => {
    await rm(data.location, { recursive: true })
    await cp(goldenOf('0.1-system'), data.location, { recursive: true })
    expect((await look()).verdict).to.equal('sound')
    const limits = '/zookeeper/quota/queue/zookeeper_limits'
    await data.raw('tree', async database => {
      expect(await database.get(nodeKey(2, limits)), 'a znode that no pack has').to.not.equal(undefined)
      await database.del(nodeKey(2, limits))
    })
    const { verdict, text } = await look()
    expect(text)
      .to.match(/digest \w{16}, saved as \w{16}/)
      .and.to.include('the tree is incomplete')
    expect(verdict).to.equal('mendable')
  })

  it('reports an unacknowledged tail as torn, which startup repairs', async () => {
    await data.raw('log', database => database.put(groupKey(1, zxid(2, 13)), Buffer.from('half a group')))
    const { verdict, text } = await look()
    expect(verdict).to.equal('mendable')
    expect(text).to.include('after 0x20000000c, at 0x20000000d: group: checksum mismatch')
    expect(text)
      .to.include('last intact: 0x20000000c')
      .and.to.match(/the log after 0x20000000c is torn/)
    expect(await startsAlone()).to.equal(true)
    expect((await look()).verdict).to.equal('sound')
  })

  it('D3: reports unreadable acknowledged txns as lost, with their position and what is intact after them', async () => {
    await data.raw('log', async database => {
      const key = groupKey(1, zxid(2, 5))
      await database.put(key, flipped((await database.get(key))!, 20))
    })
    const { verdict, text } = await look()
    expect(verdict).to.equal('mendable')
    expect(text).to.include('  epoch 2: 0x200000001 to 0x200000004')
    expect(text).to.include('log: resumes after 0x200000005\n  epoch 2: 0x200000006 to 0x20000000c')
    expect(text).to.include('after 0x200000004, at 0x200000005: group: checksum mismatch')
    expect(text).to.include('last intact: 0x200000004\n')
    expect(text).to.match(
      /verdict: .* acknowledged up to 0x20000000c, is lost or unreadable; at startup the other members/,
    )
    expect(await startsAlone()).to.equal(false)
  })

  it('counts the log after the checkpoint as intact when it is broken before the checkpoint', async () => {
    await data.raw('log', database => database.del(groupKey(1, zxid(1, 5))))
    const { verdict, text } = await look()
    expect(verdict).to.equal('mendable')
    expect(text)
      .to.include('0x100000006 follows 0x100000005, not 0x100000004')
      .and.to.include('last intact: 0x20000000c')
      .and.to.include('history up to 0x100000005 is damaged, and the tree does not need it')
    expect(await startsAlone()).to.equal(true)
    expect((await look()).verdict).to.equal('sound')
  })

  it('D9: names a corrupt znode, and detects a missing one by the digest', async () => {
    await data.raw('tree', async database => {
      const key = nodeKey(1, '/a3')
      await database.put(key, flipped((await database.get(key))!, 30))
    })
    const flip = await look()
    expect(flip.verdict).to.equal('mendable')
    expect(flip.text).to.match(/znode "\/a3": .*checksum mismatch/)
    // The log still has everything since the first transaction.
    expect(flip.text).to.include('last intact: 0x20000000c, from the log alone')
    await data.raw('tree', database => database.del(nodeKey(1, '/a3')))
    const missing = await look()
    expect(missing.text)
      .to.match(/digest \w{16}, saved as \w{16}/)
      .and.to.include('the tree is incomplete')
    expect(missing.verdict).to.equal('mendable')
    await data.raw('log', database => database.del(groupKey(1, zxid(1, 1))))
    expect((await look()).text).to.include('last intact: nothing')
    expect(await startsAlone()).to.equal(false)
  })

  it('D5: identity and durable watermark decide whether other members can repair it', async () => {
    // Damage the older half of the watermark. The newer half has the last acknowledged zxid.
    await edit(data.file('mark'), mark => {
      const older = mark.readBigUInt64BE(1) < mark.readBigUInt64BE(513) ? 0 : 512
      return Buffer.from(mark).fill(0, older, older + 512)
    })
    const half = await look()
    expect(half.verdict).to.equal('mendable')
    expect(half.text).to.include('one of its halves is damaged')
    await data.raw('log', database => database.clear({ gte: groupKey(1, zxid(2, 1)) }))
    expect((await look()).text).to.match(/verdict: damaged: .*and the epochs are in doubt/)
    await rm(data.file('mark'))
    expect((await look()).text)
      .to.include('mark: missing')
      .and.to.include('verdict: damaged')
    await edit(data.file('identity'), identity => flipped(identity, 30))
    const both = await look()
    expect(both.verdict).to.equal('damaged')
    expect(both.text).to.include('the owner of this data is unknown')
  })

  it('D8: says which files of LevelDB are missing, and that a database is another directory’s', async () => {
    await rename(data.file('tree'), data.file('kept'))
    expect((await look()).text)
      .to.include('tree: missing')
      .and.to.include('tree cannot be opened')
    const other = join(used.root, 'other')
    await makeUsed(other, 'other')
    await cp(join(other, 'tree'), data.file('tree'), { recursive: true })
    const foreign = await look()
    expect(foreign.verdict).to.equal('damaged')
    expect(foreign.text).to.include('tree: comes from another data directory')
    await rm(other, { recursive: true })
    await rm(data.file('tree'), { recursive: true })
    await rename(data.file('kept'), data.file('tree'))

    const tables = (await readdir(data.file('log'))).filter(name => name.endsWith('.ldb'))
    expect(tables).to.not.deep.equal([])
    for (const name of tables) await rename(data.file('log', name), data.file(name))
    const missing = await look()
    expect(missing.verdict).to.equal('mendable')
    expect(missing.text).to.match(/log: .*missing files.* log\/\d+\.ldb/)
    expect(missing.text).to.include(`besides: ${tables[0]}`)
    await rm(data.file('log', 'CURRENT'))
    expect((await look()).text).to.include('log: its file CURRENT is missing')
  })

  it('leaves the tables alone when LevelDB would overwrite them after a truncated MANIFEST', async () => {
    await rm(data.location, { recursive: true })
    await mkdir(data.location)
    const database = new Level<Buffer, Buffer>(data.file('log'), { keyEncoding: 'buffer', valueEncoding: 'buffer' })
    await database.open({ writeBufferSize: 64 * 1024 })
    for (let n = 0; n < 400; n++) await database.put(Buffer.from(`key ${n}`), randomBytes(500))
    await database.close()
    const manifest = (await readdir(data.file('log'))).find(name => name.startsWith('MANIFEST'))!
    const { length } = await readFile(data.file('log', manifest))
    for (let cut = length - 1; cut > 20; cut -= Math.ceil(length / 10)) {
      await truncate(data.file('log', manifest), cut)
      await look()
    }
  })

  it('rolls back, on its copy, a MANIFEST that a power cut left ahead of its tables, as startup does', async () => {
    const names = async (end: RegExp) => (await readdir(data.file('log'))).filter(name => end.test(name))
    const place = { dataDir: data.location, ensemble: 'shop', peer: 1 as PeerId }
    const storage = new LevelStorage({ ...place, writeBufferBytes: 64 * 1024 })
    await storage.open()
    const append = (counter: number) => storage.append(proposals(zxid(2, counter), 2, 1, 4000))
    for (let counter = 12; counter < 16; counter++) await append(counter)
    const [log, mark] = [join(used.root, 'kept log'), await readFile(data.file('mark'))]
    await cp(data.file('log'), log, { recursive: true })
    const [manifest] = await names(/^MANIFEST/)
    const before = (await readFile(join(log, manifest!))).length
    // A new table exists before the MANIFEST names it.
    for (let counter = 16; (await readFile(data.file('log', manifest!))).length === before; counter++)
      await append(counter)
    await storage.close()
    // A slow disk may have led to more records. A power cut leaves only one ahead, because each syncs the directory.
    const bytes = await readFile(data.file('log', manifest!))
    const second = [...recordsIn(bytes)].find(({ at }) => at > before)
    await writeFile(join(log, manifest!), bytes.subarray(0, second?.at))
    await rm(data.file('log'), { recursive: true })
    await rename(log, data.file('log'))
    await writeFile(data.file('mark'), mark)
    const { verdict, text } = await look()
    expect(verdict).to.equal('mendable')
    expect(text).to.include('left the MANIFEST of log ahead of its tables').and.to.include('last intact: 0x200000010')
    expect(await startsAlone()).to.equal(true)
    expect((await look()).verdict).to.equal('sound')
  })

  it('reports a pending checkpoint journal, leftover entries, an interrupted first start and a repair', async () => {
    await data.raw('tree', database => database.put(nodeKey(2, '/void'), Buffer.from('x')))
    await writeFile(data.file('owner'), '{"pid":1}')
    const { verdict, text } = await look()
    expect(verdict).to.equal('sound')
    expect(text).to.include('tree: 1 obsolete entries').and.to.include('owner: none now; not closed by {"pid":1}')

    await data.raw('log', database => database.clear({ gte: groupKey(1, zxid(2, 1)) }))
    const storage = new LevelStorage({ dataDir: data.location, ensemble: 'shop', peer: 1 as PeerId })
    await storage.beginRepair(await storage.open().catch((error: unknown) => error))
    await storage.close()
    const repairing = await look()
    expect(repairing.verdict).to.equal('mendable')
    expect(repairing.text).to.include('damaged/: being repaired: ')
    expect(repairing.text).to.include('damaged/log: after 0x0').and.to.include('last intact: 0x10000000c')
    await rm(data.file('damaged', 'ready'))
    expect((await look()).text).to.include('damaged/: quarantine is unfinished')

    await rm(data.location, { recursive: true })
    await mkdir(data.location)
    await writeFile(data.file('first-start'), '')
    const begun = await look()
    expect(begun.verdict).to.equal('mendable')
    expect(begun.text).to.include('the first start was interrupted')
  })

  it('reports a table on which LevelDB aborts, and continues with the rest', async () => {
    await rm(data.location, { recursive: true })
    await cp(golden, data.location, { recursive: true })
    await edit(data.file('log', '000005.ldb'), table => flipped(table, table.length - 61, 0x40))
    const { verdict, text } = await look()
    expect(verdict).to.equal('mendable')
    expect(text).to.include('log/000005.ldb: the block at byte')
    expect(text).to.match(/log: LevelDB ended the process that read it \(SIGABRT\): Assertion/)
    expect(text).to.include('generation 2: 50 znodes').and.to.include('last intact: 0x200000020')
  })

  it('refuses a directory that a peer has open, in this process or another, and does not disturb it', async () => {
    const peer = await Peer.open({ id: 1, ensemble: 'shop', dataDir: data.location })
    const zk = await peer.client()
    const refused = async (): Promise<Error> => {
      const error = await fsck(data.location, examiner).catch((reason: unknown) => reason)
      expect(hasCode(error, 'DATA_DIR_LOCKED'), String(error)).to.equal(true)
      return error as Error
    }
    expect((await refused()).message).to.include('in this process')
    const [code] = await command('fsck', data.location)
    expect(code).to.equal(75)
    await zk.create('/still')
    await zk.close()
    await peer.close()
    expect((await look()).verdict).to.equal('sound')
  })

  it('has its own exit codes, and leaves nothing in the temporary folder', async () => {
    const scratch = join(used.root, 'scratch')
    await mkdir(scratch)
    const env = { ...process.env, TMPDIR: scratch }
    await rm(data.file('identity'))
    const [code, output] = await command('fsck', data.location, env)
    expect(code).to.equal(2)
    expect(output).to.include('identity: missing').and.to.include('verdict: damaged')
    expect((await readdir(scratch)).filter(name => name.startsWith('vivarium'))).to.deep.equal([])
    expect((await command('fsck', scratch))[0]).to.equal(64)
  })

  describe('gives no verdict, and neither does recover, if its child process', () => {
    const recovering = { acceptLossAfter: '0x20000000c', ensemble: 'shop-2', yes: true }
    const failures = [
      ['cannot load', "require('missing-package')", /Cannot find module/],
      ['is killed', "process.on('message', () => process.kill(process.pid, 'SIGKILL'))", /SIGKILL/],
      ['aborts on sound files', "process.on('message', () => process.abort())", /SIGABRT/],
      [
        'runs out of memory',
        'for (const all = []; ; ) all.push(Array(1e5).fill(0))',
        /out of memory/,
        '--max-old-space-size=16',
      ],
      [
        'cannot write to the temporary folder',
        `process.on('SIGXFSZ', () => {})
         const limit = () => require('child_process').execFileSync('prlimit', ['--pid', process.pid, '--fsize=1'])
         process.on('newListener', event => event === 'message' && limit())`,
        /too large/,
      ],
    ] as const
    for (const [what, program, cause, flag = ''] of failures)
      it(what, async function () {
        if (program.includes('prlimit') && process.platform !== 'linux') {
          console.log('skipped: prlimit needs Linux')
          this.skip()
        }
        const file = join(used.root, 'failure.cjs')
        await writeFile(file, program)
        const [before, { NODE_OPTIONS = '' }] = [await fingerprint(data.location), process.env]
        Object.assign(process.env, { NODE_OPTIONS: `${NODE_OPTIONS} ${flag} --require ${JSON.stringify(file)}` })
        try {
          const { code, lines } = await vivarium(['fsck', data.location])
          expect([code, lines.length], lines.join('\n')).to.deep.equal([75, 1])
          expect(lines[0])
            .to.match(/^STORAGE_FAILED: .*nothing is known about the data/)
            .and.to.match(cause)
          expect(await fingerprint(data.location)).to.equal(before)
          const error = await recover(data.location, recovering)
            .next()
            .catch((reason: unknown) => reason)
          expect(hasCode(error, 'STORAGE_FAILED'), String(error)).to.equal(true)
        } finally {
          Object.assign(process.env, { NODE_OPTIONS })
        }
      })
  })

  it('does not end with the code of a verdict when it is stopped', async () => {
    const file = join(used.root, 'stop.cjs')
    const stop = "process.on('newListener', event => event === 'SIGHUP' && process.kill(process.pid, 'SIGTERM'))"
    await writeFile(file, stop)
    const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(file)}` }
    expect(await command('fsck', data.location, env)).to.deep.equal([143, ''])
  })

  it('gives no verdict without a temporary folder', async () => {
    const { TMPDIR = tmpdir() } = process.env
    Object.assign(process.env, { TMPDIR: join(used.root, 'missing') })
    const { code, stderr } = await vivarium(['fsck', data.location]).finally(() =>
      Object.assign(process.env, { TMPDIR }),
    )
    expect(code).to.equal(75)
    expect(stderr).to.include('TMPDIR names another place')
    expect((await look()).verdict).to.equal('sound')
  })

  async function command(...words: (string | NodeJS.ProcessEnv)[]): Promise<readonly [code: number | null, string]> {
    const env = words.find(word => typeof word === 'object') ?? process.env
    const args = words.filter(word => typeof word === 'string')
    const child = spawn(process.execPath, [main, ...args], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    let output = ''
    child.stdout.on('data', chunk => {
      output += chunk
    })
    const [code] = await once(child, 'close')
    return [code as number | null, output]
  }
})
