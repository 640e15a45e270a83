import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, chown, mkdir, readdir, readFile, rm, rmdir, stat, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { Examiner } from '../../../../lib/cli/offline/examiner.ts'
import { fsck } from '../../../../lib/cli/offline/fsck.ts'
import type { PeerId } from '../../../../lib/index.ts'
import { crc32 } from '../../../../lib/model/codec/checksum.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { encodeIdentity } from '../../../../lib/storage/level/directory/identity.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { codeOf, proposals } from '../../../../lib/testing/compliance/storage-values.ts'
import { builtFile } from '../../../support/built.ts'
import { onBuild } from '../../../support/children.ts'
import { DataDir, flipped } from '../../../support/peers/data-dir.ts'

describe('data directory', () => {
  let data: DataDir
  beforeEach(async () => {
    data = await DataDir.make()
  })
  afterEach(() => data.destroy())

  it('is made for its owner alone', async function () {
    if (process.platform === 'win32') this.skip() // has no such bits
    await mkdir(data.location, { mode: 0o755 })
    await data.recovered()
    expect((await stat(data.location)).mode & 0o777).to.equal(0o700)
    expect((await stat(data.file('identity'))).mode & 0o077).to.equal(0)
  })

  it('names its peer in its identity file', async () => {
    const { identity } = await data.recovered()
    const text = await readFile(data.file('identity'), 'utf8')
    expect(text.split('\n').slice(0, 5)).to.deep.equal([
      'vivarium data directory',
      'format 1',
      'ensemble "test"',
      'peer 1',
      `incarnation ${identity.incarnation}`,
    ])
  })

  it('D9: refuses an identity file with a flipped bit', async () => {
    await data.recovered()
    const intact = await readFile(data.file('identity'))
    for (let at = 0; at < intact.length; at++) {
      await writeFile(data.file('identity'), flipped(intact, at, 1 << (at % 8)))
      const { code, message } = await data.failure()
      expect(code, `byte ${at}`).to.equal('DATA_CORRUPT')
      expect(message).to.match(/identity is damaged.*start this peer with an empty one/)
    }
    await writeFile(data.file('identity'), intact.subarray(0, 10))
    expect((await data.failure()).code).to.equal('DATA_CORRUPT')
    await writeFile(data.file('identity'), intact)
    expect((await data.failure()).code).to.equal('resolved')
  })

  it('is refused when a later release wrote it', async () => {
    await data.recovered()
    const lines = 'vivarium data directory\nformat 3\nwhat comes here nobody knows\n'
    await writeFile(data.file('identity'), `${lines}crc32 ${crc32(Buffer.from(lines)).toString(16).padStart(8, '0')}\n`)
    const { code, message } = await data.failure()
    expect(code).to.equal('DATA_TOO_NEW')
    expect(message).to.match(/format 3, this release knows 2/)
  })

  it('is refused to another ensemble or peer', async () => {
    await data.recovered()
    expect(await codeOf(data.store({ ensemble: 'other' }).open())).to.equal('ENSEMBLE_MISMATCH')
    expect(await codeOf(data.store({ peer: 2 as PeerId }).open())).to.equal('ENSEMBLE_MISMATCH')
    expect((await data.failure()).code).to.equal('resolved')
  })

  it('is never made in a directory that holds something else', async () => {
    await mkdir(data.location)
    await writeFile(data.file('thesis.txt'), 'ten years')
    const { code, message } = await data.failure()
    expect(code).to.equal('DATA_CORRUPT')
    expect(message).to.include('thesis.txt')
  })

  it('is not touched when it is not the data directory of this peer', async function () {
    if (process.platform === 'win32') this.skip() // has no such bits
    await mkdir(data.location)
    const refusals = [
      ['index.html', 'hello', 'DATA_CORRUPT'],
      // ~/.ssh may have a file with this name.
      ['identity', 'SSH PRIVATE KEY', 'DATA_CORRUPT'],
      [
        'identity',
        encodeIdentity({ ensemble: 'test', peer: 2 as PeerId, incarnation: '0'.repeat(32) }),
        'ENSEMBLE_MISMATCH',
      ],
    ] as const
    for (const [name, content, code] of refusals) {
      await writeFile(data.file(name), content)
      await chmod(data.location, 0o1777)
      expect((await data.failure()).code).to.equal(code)
      expect((await stat(data.location)).mode & 0o7777).to.equal(0o1777)
      expect(await readdir(data.location)).to.deep.equal([name])
      await rm(data.file(name))
    }
  })

  it('is made below a directory of another user, and others that can read it are warned of', async function () {
    if (process.getuid?.() !== 0) {
      console.log('      only root can make a directory of another user')
      this.skip()
    }
    // TMPDIR may be private to root. fsck needs it too.
    const { TMPDIR } = process.env
    await data.destroy()
    Object.assign(process.env, { TMPDIR: '/tmp' })
    data = await DataDir.make()
    await mkdir(data.location)
    await mkdir(data.file('lost+found'))
    await chmod(path.dirname(data.location), 0o755)
    // Like the root of a Kubernetes volume with fsGroup.
    await chown(data.location, 0, 1000)
    await chmod(data.location, 0o2775)
    // The other user may not be allowed to load this checkout, so the child process of fsck starts first.
    const examiner = new Examiner()
    await examiner.examine({ name: 'tree', copy: data.file('lost+found'), incarnation: undefined }, false)
    process.setegid!(1000)
    process.seteuid!(1000)
    try {
      const { identity, warnings } = await data.recovered()
      expect(warnings).to.equal(undefined)
      expect((await stat(data.location)).mode & 0o7777).to.equal(0o2775)
      const below = data.file('vivarium')
      expect((await stat(below)).mode & 0o777).to.equal(0o700)
      await data.with(async (store, recovered) => {
        expect(recovered.identity).to.deep.equal(identity)
        expect((await store.sizes()).log).to.be.above(0)
      })
      expect((await fsck(data.location, examiner)).verdict).to.equal('sound')
      // After mounting the volume again, it also belongs to the group, and the next process may run as another user.
      process.seteuid!(0)
      await chown(below, 1001, 1000)
      await chmod(below, 0o2770)
      for (const name of await readdir(below, { recursive: true })) await chmod(path.join(below, name), 0o2770)
      process.seteuid!(1000)
      expect((await data.recovered()).warnings?.join()).to.match(/other users may read .*vivarium \(mode 2770\)/)
    } finally {
      process.seteuid!(0)
      process.setegid!(0)
      Object.assign(process.env, { TMPDIR: TMPDIR ?? '/tmp' })
      await examiner.close()
    }
  })

  it('is empty for a first start if only tools have left something there', async () => {
    const left = [
      '.gitkeep',
      '.gitignore',
      '.DS_Store',
      '._.DS_Store',
      'Thumbs.db',
      '.Trash-1000',
      '.nfs0000000000a1b2',
    ]
    await mkdir(data.file('lost+found'), { recursive: true })
    for (const name of left) await writeFile(data.file(name), '')
    await data.recovered()
    expect(await readdir(data.location)).to.include.members([...left, 'lost+found', 'identity'])
    expect((await data.failure()).code).to.equal('resolved')
  })

  describe('D8: is refused', () => {
    for (const lost of ['log', 'tree', 'mark', 'identity', 'log/CURRENT', 'tree/CURRENT']) {
      it(`without its ${lost}`, async () => {
        await data.recovered()
        await rm(data.file(...lost.split('/')), { recursive: true })
        for (let attempt = 1; attempt <= 2; attempt++) {
          const { code, message } = await data.failure()
          expect(code, `attempt ${attempt}`).to.equal('DATA_CORRUPT')
          expect(message).to.match(/start (this peer )?with an empty one/)
        }
      })
    }

    for (const name of ['log', 'tree'] as const) {
      it(`when its ${name} is an empty database`, async () => {
        await data.recovered()
        await data.raw(name, database => database.clear())
        const { code, message } = await data.failure()
        expect(code).to.equal('DATA_CORRUPT')
        expect(message).to.match(/label is missing/)
      })

      it(`when its ${name} is that of another directory`, async () => {
        await data.recovered()
        const other = await DataDir.make()
        await other.recovered()
        await rm(data.file(name), { recursive: true })
        const copy = await other.copy()
        await mkdir(data.file(name))
        const { cp } = await import('node:fs/promises')
        await cp(copy.file(name), data.file(name), { recursive: true })
        expect((await data.failure()).message).to.match(/comes from another data directory/)
        await other.destroy()
        await copy.destroy()
      })
    }
  })

  it('D5: restarts its first start wherever that was interrupted', async () => {
    await data.recovered()
    for (const left of [
      [],
      ['log'],
      ['log', 'tree'],
      ['log', 'tree', 'mark'],
      ['log', 'tree', 'mark', 'identity.new'],
    ]) {
      const copy = await data.copy()
      for (const name of ['identity', 'log', 'tree', 'mark']) {
        if (!left.includes(name)) await rm(copy.file(name), { recursive: true })
      }
      if (left.includes('identity.new')) await writeFile(copy.file('identity.new'), 'vivarium da')
      await writeFile(copy.file('first-start'), '')
      const first = await copy.recovered()
      expect((await copy.recovered()).identity, left.join()).to.deep.equal(first.identity)
      await copy.destroy()
    }
  })

  it('D2: is refused while a write-ahead file cannot be read, and has lost nothing afterwards', async () => {
    await data.with(async store => store.append(proposals(ZERO, 1, 3)))
    for (const name of ['log', 'tree']) {
      // It can be opened like a file, but not read.
      const unreadable = data.file(name, '000099.log')
      await mkdir(unreadable)
      expect((await data.failure()).code).to.equal('STORAGE_FAILED')
      await rmdir(unreadable)
      expect((await data.recovered()).suffix).to.have.length(3)
    }
  })

  it('D2: is released even if the clean-up fails, and reports the failure', async () => {
    const store = data.store()
    await store.open()
    await rm(data.file('owner'))
    await mkdir(data.file('owner'))
    expect(await codeOf(store.close())).to.equal('STORAGE_FAILED')
    await rmdir(data.file('owner'))
    expect((await data.failure()).code).to.equal('resolved')
  })

  describe('has one owner', () => {
    it('and reports the first opener to a second one in this process', async () => {
      const first = data.store()
      await first.open()
      const { code, message } = await data.failure()
      expect(code).to.equal('DATA_DIR_LOCKED')
      expect(message).to.include(`pid ${process.pid}`).and.include('data-dir.ts')
      await first.close()
      expect((await data.failure()).code).to.equal('resolved')
    })

    it('under any path to the directory', async () => {
      const first = data.store()
      await first.open()
      const alias = `${data.location}-alias`
      await symlink(data.location, alias)
      const second = new LevelStorage({ dataDir: alias, ensemble: 'test', peer: 1 as PeerId })
      expect(await codeOf(second.open())).to.equal('DATA_DIR_LOCKED')
      const relative = path.relative(process.cwd(), data.location)
      const third = new LevelStorage({ dataDir: relative, ensemble: 'test', peer: 1 as PeerId })
      expect(await codeOf(third.open())).to.equal('DATA_DIR_LOCKED')
    })

    it('and only one of two concurrent openers wins', async () => {
      const stores = [data.store(), data.store(), data.store()]
      const codes = await Promise.all(stores.map(store => codeOf(store.open())))
      expect(codes.sort()).to.deep.equal(['DATA_DIR_LOCKED', 'DATA_DIR_LOCKED', 'resolved'])
    })

    it('also among processes, and names it', async () => {
      const script = `
        import { LevelStorage } from ${JSON.stringify(pathToFileURL(builtFile('modules/lib/storage/level/level-storage.js')))}
        const store = new LevelStorage({ dataDir: ${JSON.stringify(data.location)}, ensemble: 'test', peer: 1 })
        await store.open()
        console.log('open')
        setInterval(() => {}, 1000)`
      const child = spawn(process.execPath, onBuild(script), {
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      try {
        await once(child.stdout, 'data')
        const { code, message } = await data.failure()
        expect(code).to.equal('DATA_DIR_LOCKED')
        expect(message).to.include(`pid ${child.pid}`)
      } finally {
        const gone = once(child, 'exit')
        child.kill('SIGKILL')
        await gone
      }
      expect((await data.failure()).code, 'after its death').to.equal('resolved')
    })
  })
})
