/** Only one peer can open a data directory, however many processes, threads, containers and copies there are. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { cp, readFile, rename, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import { fsck } from '../../../../lib/cli/offline/fsck.ts'
import type { PeerId } from '../../../../lib/index.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { codeOf, proposals } from '../../../../lib/testing/compliance/storage-values.ts'
import { builtFile, root } from '../../../support/built.ts'
import { onBuild } from '../../../support/children.ts'
import { DataDir } from '../../../support/peers/data-dir.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

const store = pathToFileURL(builtFile('modules/lib/storage/level/level-storage.js')).href

/** A program that opens the directory, reports the result and keeps running. */
function opening(dataDir: string, say: string): string {
  return `
    const { LevelStorage } = await import(${JSON.stringify(store)})
    const storage = new LevelStorage({ dataDir: ${JSON.stringify(dataDir)}, ensemble: 'test', peer: 1 })
    ${say}(await storage.open().then(() => 'open', error => error.message))
    setInterval(() => {}, 1000)`
}

describe('D10: the lock of a data directory', function () {
  // Each opener is a process of its own.
  this.timeout(120_000)
  let data: DataDir
  const children: ChildProcess[] = []
  beforeEach(async () => {
    data = await DataDir.make()
  })
  afterEach(async () => {
    for (const child of children.splice(0)) await killed(child)
    await data.destroy()
  })

  async function killed(child: ChildProcess): Promise<void> {
    if (child.exitCode !== null || child.signalCode !== null) return
    const gone = once(child, 'exit')
    child.kill('SIGKILL')
    await gone
  }

  /** Opens the directory in another process. Returns that process and what it reports. */
  async function elsewhere(
    { before = [], env = {} }: { readonly before?: readonly string[]; readonly env?: object } = {},
    dataDir = data.location,
  ): Promise<{ readonly says: string; readonly child: ChildProcess }> {
    const node = [process.execPath, ...onBuild(opening(dataDir, 'console.log'))]
    const [command, ...words] = [...before, ...node]
    const child = spawn(command!, words, {
      cwd: root,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    children.push(child)
    const [said] = await once(child.stdout!, 'data')
    return { says: String(said).trim(), child }
  }

  it('holds when the process that has it copies the directory', async function () {
    if (process.platform === 'win32') this.skip() // LevelDB's LOCK cannot be read there
    await data.with(async () => {
      cpSync(data.location, `${data.location}-backup`, { recursive: true })
      const { says } = await elsewhere()
      expect(says)
        .to.match(/^DATA_DIR_LOCKED: .* is open already in the process with pid /)
        .and.include(process.pid)
    })
    expect((await elsewhere()).says).to.equal('open')
  })

  it('holds against another copy of the package in this process', async () => {
    const place = testFolder()
    await cp(path.join(root, 'lib'), path.join(place, 'lib'), { recursive: true })
    await cp(path.join(root, 'package.json'), path.join(place, 'package.json'))
    for (const name of packagesOf('level')) {
      await cp(path.join(root, 'node_modules', name), path.join(place, 'node_modules', name), {
        recursive: true,
        filter: source => !source.includes(path.join('classic-level', 'deps')),
      })
    }
    const second = await import(pathToFileURL(path.join(place, 'lib/storage/level/level-storage.ts')).href)
    const other = new second.LevelStorage({ dataDir: data.location, ensemble: 'test', peer: 1 })
    await data.with(async () => {
      const error = await other.open().catch((error: Error) => error)
      expect(error.message).to.match(/^DATA_DIR_LOCKED: .* in this process /)
    })
  })

  it('holds against a worker thread, and for one until it ends', async () => {
    const program = `import('node:worker_threads').then(async ({ parentPort }) => {
      ${opening(data.location, 'parentPort.postMessage')}
    })`
    const work = () => new Worker(program, { eval: true, execArgv: [] })
    await data.with(async () => {
      const refused = work()
      expect((await once(refused, 'message'))[0]).to.match(/^DATA_DIR_LOCKED: .* in this process /)
      await refused.terminate()
      expect((await elsewhere()).says, 'after that attempt').to.match(/^DATA_DIR_LOCKED/)
    })
    const holder = work()
    expect((await once(holder, 'message'))[0]).to.equal('open')
    expect((await data.failure()).message).to.match(/^DATA_DIR_LOCKED: .* in this process /)
    await holder.terminate()
    expect((await data.failure()).code, 'when the thread has been ended').to.equal('resolved')
  })

  it('holds without the command flock', async function () {
    if (process.platform !== 'linux') this.skip() // only there it is needed
    const env = { PATH: '/nowhere' }
    const { says, child } = await elsewhere({ env })
    expect(says).to.equal('open')
    expect((await elsewhere({ env })).says).to.match(/^DATA_DIR_LOCKED/)
    const { dev, ino } = await stat(data.file('lock/held'))
    const asNode20 = ` ${`@vivarium/${dev}:${ino}`.padEnd(108, '@')}\n`
    expect((await readFile('/proc/net/unix', 'utf8')).includes(asNode20), 'one name in all versions').to.equal(true)
    await killed(child)
    expect((await elsewhere({ env })).says).to.equal('open')
  })

  it('is free after a crash, even if another process has the pid by then', async () => {
    for (const change of [{ pid: process.pid }, { system: 'before the machine lost power' }]) {
      await killed((await elsewhere()).child)
      const owner = JSON.parse(await readFile(data.file('owner'), 'utf8'))
      await writeFile(data.file('owner'), JSON.stringify({ ...owner, ...change }))
      expect((await data.failure()).code).to.equal('resolved')
    }
  })

  it('holds between containers, and is free when one was killed', async function () {
    const container = ['unshare', '--pid', '--net', '--mount-proc', '--fork', '--kill-child']
    const { status, stderr } = spawnSync(container[0]!, [...container.slice(1), 'true'], { encoding: 'utf8' })
    if (status !== 0) {
      console.log(`      no namespaces of its own for a process here: ${stderr ?? 'unshare is missing'}`)
      this.skip()
    }
    const { says, child } = await elsewhere({ before: container })
    expect(says).to.equal('open')
    // Both processes have pid 1 in their container.
    expect((await elsewhere({ before: container })).says).to.match(/^DATA_DIR_LOCKED: .* in the process with pid 1 of /)
    expect((await data.failure()).code).to.equal('DATA_DIR_LOCKED')
    await killed(child)
    expect((await elsewhere({ before: container })).says).to.equal('open')
  })

  describe('and a copy of the directory', () => {
    const openCopy = async (dataDir: string) => {
      const store = new LevelStorage({ dataDir, ensemble: 'test', peer: 1 as PeerId })
      const code = await codeOf(store.open())
      await store.close()
      return code
    }

    it('is refused while the original is open, and is accepted afterwards', async () => {
      const copy = `${data.location}-copy`
      await data.with(async store => {
        await store.append(proposals(ZERO, 1, 3))
        await cp(data.location, copy, { recursive: true })
        const { says } = await elsewhere({}, copy)
        expect(says)
          .to.match(/^DATA_DIR_LOCKED: .* was copied while a peer had the original open/)
          .and.include(data.location)
        expect(await openCopy(copy)).to.equal('DATA_DIR_LOCKED')
        // The same on a file system without creation times, and on a clone of the volume.
        const owner = JSON.parse(await readFile(path.join(copy, 'owner'), 'utf8'))
        await writeFile(path.join(copy, 'owner'), JSON.stringify({ ...owner, born: '0' }))
        expect(await openCopy(copy)).to.equal('DATA_DIR_LOCKED')
        expect((await fsck(copy)).lines.join('\n')).to.include(
          `copied while a peer had the original open (${data.location}`,
        )
      })
      expect((await elsewhere({}, copy)).says).to.equal('open')
    })

    it('is refused if the state of the original is unknown, until the operator confirms', async () => {
      const copy = `${data.location}-copy`
      await data.with(() => cp(data.location, copy, { recursive: true }))
      const owner = path.join(copy, 'owner')
      await writeFile(
        owner,
        JSON.stringify({ ...JSON.parse(await readFile(owner, 'utf8')), system: 'another machine' }),
      )
      for (let attempt = 1; attempt <= 2; attempt++) expect(await openCopy(copy)).to.equal('DATA_DIR_LOCKED')
      await rm(owner)
      expect(await openCopy(copy)).to.equal('resolved')
    })

    it('is accepted if the peer was stopped, and so is a directory that was moved', async () => {
      await data.with(store => store.append(proposals(ZERO, 1, 3)))
      const [backup, moved] = [`${data.location}-backup`, `${data.location}-moved`]
      await cp(data.location, backup, { recursive: true })
      const { child } = await elsewhere()
      expect(await openCopy(backup), 'a backup').to.equal('resolved')
      await killed(child)
      await rename(data.location, moved)
      await symlink(moved, data.location)
      expect((await data.recovered()).suffix, 'moved after a crash').to.have.length(3)
    })
  })
})

/** A package with all its dependencies. */
function packagesOf(name: string, found = new Set<string>()): ReadonlySet<string> {
  if (found.has(name)) return found
  found.add(name)
  const { dependencies = {} } = createRequire(import.meta.url)(path.join(root, 'node_modules', name, 'package.json'))
  for (const each of Object.keys(dependencies)) packagesOf(each, found)
  return found
}
