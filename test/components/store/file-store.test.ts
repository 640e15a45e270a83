import fs, { constants, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { cp, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { inDefaultFolder } from '../../../lib/store/file/default-store.ts'
import { placeOf } from '../../../lib/store/file/process-place.ts'
import { openStore, type Store } from '../../../lib/store/index.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { refused, rejectionOf } from '../../support/refusal.ts'
import { runChecks } from '../../support/run-checks.ts'
import { testFolder } from '../../support/temporary-folders.ts'

runChecks(
  'the store at file://',
  storeChecks({
    create() {
      const url = `${pathToFileURL(testFolder())}/new/store`
      return { open: () => openStore(url) }
    },
    endProcess: store => store.close!(),
  }),
)

function onlyOnLinux(test: Mocha.Context): void {
  if (process.platform === 'linux') return
  console.log('      skipped: it reads /proc')
  test.skip()
}

describe('the directory of a store', () => {
  const signal = new AbortController().signal
  const data = Buffer.from('data')
  let folder: string
  let store: Store
  beforeEach(async () => {
    folder = join(testFolder(), 'store')
    store = await openStore(pathToFileURL(folder).href)
  })

  it('is not created by a read', async () => {
    expect([await store.read('a', signal), existsSync(folder)]).to.eql([undefined, false])
  })

  it('A20: shows no write whose folder cannot be synced, since a read may confirm it', async () => {
    const version = await store.write('a', data, undefined, signal)
    const { fsync } = fs
    const failForFolders = (fd: number, done: fs.NoParamCallback) =>
      fs.fstatSync(fd).isDirectory() ? done(new Error('EIO')) : fsync(fd, done)
    Reflect.set(fs, 'fsync', failForFolders)
    syncBuiltinESMExports()
    try {
      for (const [name, expected] of [['a', version], ['b']] as const) {
        expect(String(await rejectionOf(store.write(name, Buffer.from('next'), expected, signal)))).to.include('EIO')
        expect(String(await rejectionOf(store.read(name, signal)))).to.include('EIO')
      }
    } finally {
      Reflect.set(fs, 'fsync', fsync)
      syncBuiltinESMExports()
    }
    expect(String((await store.read('a', signal))!.data)).to.equal('next')
  })

  it('ends an open object when a copy takes its place, so that no journal goes on in the old one', async () => {
    await store.write('a', data, undefined, signal)
    const object = await store.traits!.inPlace!.open('a')
    try {
      expect(await object.exists()).to.equal(true)
      await rename(folder, `${folder}.old`)
      expect(await object.exists()).to.equal(false)
      await cp(`${folder}.old`, folder, { recursive: true })
      expect(await object.exists()).to.equal(false)
    } finally {
      await object.close()
    }
  })

  it('A20: opens an object so that each write in place is on the disk when it returns', async function () {
    onlyOnLinux(this)
    await store.write('a', data, undefined, signal)
    const { dev, ino } = statSync(join(folder, 'a.object', readdirSync(join(folder, 'a.object'))[0]!))
    const object = await store.traits!.inPlace!.open('a')
    try {
      const descriptors = readdirSync('/proc/self/fd').filter(fd => {
        const found = statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false })
        return found?.dev === dev && found.ino === ino
      })
      const flags = descriptors.map(fd => /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))![1]!)
      expect(flags.map(octal => Number.parseInt(octal, 8) & constants.O_DSYNC)).to.eql([constants.O_DSYNC])
    } finally {
      await object.close()
    }
  })

  it('shares the locks of processes between mounts only on a local file system', async function () {
    onlyOnLinux(this)
    // As the mounts of a virtual machine, procfs and sysfs are not in the list of local ones. tmpfs is.
    const [local, one, again, other] = await Promise.all(['/dev/shm', '/proc', '/proc/self', '/sys'].map(placeOf))
    expect([local!.locks, again!.locks]).to.eql(['local', one!.locks])
    expect(new Set([local!.locks, one!.locks, other!.locks]).size).to.equal(3)
  })

  it('takes no write in the default folder once a copy has replaced its project', async () => {
    const project = join(testFolder(), 'project')
    const url = pathToFileURL(join(project, '.vivarium', 'store')).href
    await mkdir(join(project, '.vivarium'), { recursive: true })
    const own = await inDefaultFolder(await openStore(url), url, {} as never)
    const version = await own.write('a', data, undefined, signal)
    await rename(project, `${project}.old`)
    await cp(`${project}.old`, project, { recursive: true })
    const error = await rejectionOf(own.write('a', Buffer.from('later'), version, signal))
    expect(error.message).to.equal(`${project} is another folder than at the start`)
    expect((await (await openStore(url)).read('a', signal))?.version).to.equal(version)
  })

  it('is an error, and not empty, if it is a file', async () => {
    await writeFile(folder, '')
    expect(await rejectionOf(store.read('a', signal))).to.include({ code: 'ENOTDIR' })
  })

  it('takes a write after an operator has deleted it, or the file of an object', async () => {
    const version = await store.write('a', data, undefined, signal)
    await rm(join(folder, 'a.object', (await readdir(join(folder, 'a.object')))[0]!))
    expect(await store.write('a', data, version, signal)).to.equal(undefined)
    expect(await store.write('a', data, undefined, signal)).to.equal(version)
    await rm(folder, { recursive: true })
    expect(await store.write('a', data, undefined, signal)).to.equal(version)
  })

  it('gets no name that leads out of it', async () => {
    await refused(store.write('../a', data, undefined, signal), 'BAD_ARGUMENTS')
  })
})
