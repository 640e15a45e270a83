/** The store at `file://` among real processes and threads. */
import { once } from 'node:events'
import { cp, mkdir, readdir, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import { buildSync } from 'esbuild'
import { FileProcesses } from '../../../lib/store/file/file-processes.ts'
import { FileStore } from '../../../lib/store/file/file-store.ts'
import { namespacesMissing, unshare } from '../../faults/network/namespaces.ts'
import { root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const signal = new AbortController().signal

describe('the store at file://, among processes', function () {
  this.timeout(60_000)
  const programs: RunningProgram[] = []
  const stores: FileStore[] = []
  let script: string
  let folder: string
  let store: FileStore
  const open = () => stores[stores.push(new FileStore(folder)) - 1]!
  const stateOf = (id: string) => store.processes.stateOf(id)
  const registered = () => readdir(join(folder, 'vivarium.processes'))

  async function start(args: readonly string[] = [], prefix: readonly string[] = []) {
    const [command, ...words] = [...prefix, process.execPath, script, pathToFileURL(folder).href, ...args]
    const program = new RunningProgram(command!, words, { cwd: folder })
    programs.push(program)
    return { program, id: (await program.line(/^registered (.*)/))[1]! }
  }

  before(async () => {
    // A bundle starts faster than the sources. It finds LevelDB from below the root.
    await mkdir(join(root, 'node_modules/.cache'), { recursive: true })
    script = join(testFolder(join(root, 'node_modules/.cache/store-')), 'store-process.mjs')
    const entryPoints = [join(import.meta.dirname, 'store-process.ts')]
    buildSync({ entryPoints, outfile: script, bundle: true, format: 'esm', platform: 'node' })
  })
  beforeEach(() => {
    folder = testFolder()
    store = open()
  })
  afterEach(() =>
    Promise.all([...programs.splice(0).map(each => each.kill()), ...stores.splice(0).map(each => each.close())]),
  )

  it('takes back the end that a process on another mount has written for a running one', async () => {
    const root = join(folder, 'vivarium.processes')
    const owner = new FileProcesses(root)
    const id = await owner.register()
    await writeFile(join(root, `${id}.ended`), '')
    await rm(join(root, id), { recursive: true })
    await owner.hold(id)
    const state = await stateOf(id)
    await owner.close()
    expect([state, await stateOf(id)]).to.deep.equal(['running', 'ended'])
  })

  it('gives each number to one writer, while others are frozen and killed', async () => {
    const all = await Promise.all([1, 2, 3].map(() => start(['count'])))
    const written = (program: RunningProgram) => program.lines.filter(line => line.startsWith('wrote'))
    const count = () => all.flatMap(({ program }) => written(program)).length
    const progress = (from = count()) => until('the others write', () => count() > from + 5, 30_000)
    for (let round = 0; round < 9; round++) {
      const frozen = all.filter((_, index) => index !== round % 3)
      for (const { program } of frozen) program.child.kill('SIGSTOP')
      await progress()
      expect(await stateOf(frozen[0]!.id)).to.equal('running')
      for (const { program } of frozen) program.child.kill('SIGCONT')
      await progress()
    }
    for (const { program, id } of all) {
      await progress()
      await program.kill()
      expect(await stateOf(id)).to.equal('ended')
    }
    const lines = all.flatMap(({ program }) => written(program))
    expect(new Set(lines).size).to.equal(lines.length)
    expect(Number((await store.read('counter', signal))!.data)).to.be.within(lines.length, lines.length + all.length)
    expect((await registered()).sort()).to.eql(all.map(({ id }) => `${id}.ended`).sort())
  })

  it('proves the end of a thread, whose lock outlasts the questions of its own process', async () => {
    const worker = new Worker(script, { argv: [pathToFileURL(folder).href], execArgv: [], stdout: true })
    try {
      const id = String((await once(worker.stdout, 'data'))[0])
        .trim()
        .split(' ')[1]!
      expect([await stateOf(id), await stateOf(id)]).to.eql(['running', 'running'])
      // A new process looks at the others.
      await start()
      expect(await stateOf(id)).to.equal('running')
      await worker.terminate()
      expect(await stateOf(id)).to.equal('ended')
    } finally {
      await worker.terminate()
    }
  })

  it('sees a process in another container run and end, also without the command flock', async function () {
    const missing = namespacesMissing()
    if (missing !== undefined) {
      console.log(`skipped: ${missing}`)
      return this.skip()
    }
    const { program, id } = await start([], ['unshare', ...unshare, 'env', 'PATH=/none'])
    expect(await stateOf(id)).to.equal('running')
    await program.kill()
    await until('the end is proven', async () => (await stateOf(id)) === 'ended')
  })

  it('takes no deleted or copied directory for an end, and the process locks it again', async () => {
    const owner = open()
    const id = await owner.processes.register()
    const copy = testFolder()
    await cp(folder, copy, { recursive: true })
    expect(await stateOf(id)).to.equal('running')
    await rm(folder, { recursive: true })
    expect(await stateOf(id)).to.equal('missing')
    await cp(copy, folder, { recursive: true })
    expect(await stateOf(id)).to.equal('missing')
    await owner.read('record', signal)
    expect(await stateOf(id)).to.equal('running')
    await owner.close()
    expect(await stateOf(id)).to.equal('ended')
  })

  it('gives several processes that ask at once no false answer', async () => {
    const { program, id } = await start()
    await program.kill()
    const states = await Promise.all([1, 2, 3, 4].map(() => open().processes.stateOf(id)))
    expect(states).to.include('ended').and.not.include('missing')
  })

  it('keeps the end that a crash loop still asks for', async () => {
    const former = open()
    const id = await former.processes.register()
    await former.close()
    const ends = [id, ...Array.from({ length: 300 }, (_, pid) => `${pid}-${'0'.repeat(16)}`)]
    for (const [second, each] of ends.entries()) {
      const file = join(folder, `vivarium.processes/${each}.ended`)
      await writeFile(file, '')
      await utimes(file, second, second)
    }
    await stateOf(id)
    await store.processes.register()
    expect(await stateOf(id)).to.equal('ended')
  })

  it('removes the folder of a killed process at a later start, and keeps a bounded number of ends', async () => {
    const { program, id } = await start()
    await program.kill()
    for (let pid = 0; pid < 300; pid++)
      await writeFile(join(folder, `vivarium.processes/${pid}-${'0'.repeat(16)}.ended`), '')
    await store.processes.register()
    expect(await registered())
      .to.have.length(130)
      .and.not.include(id)
    expect(await stateOf(id)).to.equal('ended')
  })
})
