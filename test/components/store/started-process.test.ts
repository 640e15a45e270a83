/** The locks and files of a real process that runs `start()` with a store. Needs a build. */
import { once } from 'node:events'
import { chown, link, lstat, readdir, readFile, rename, symlink, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { writeAtomically } from '../../../lib/platform/files/durable-file.ts'
import { restoreOwnerLater } from '../../../lib/platform/files/file-owner.ts'
import { FileStore } from '../../../lib/store/file/file-store.ts'
import { FleetsOfHost } from '../../../lib/store/file/running-fleets.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const script = join(import.meta.dirname, 'started-process.mjs')

function isRefused(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(
      () => false,
      () => true,
    )
    .finally(() => socket.destroy())
}

describe('a process with a store', function () {
  this.timeout(60_000)
  const programs: RunningProgram[] = []
  let folder: string
  let url: string
  beforeEach(() => {
    folder = testFolder()
    url = pathToFileURL(join(folder, 'var/store')).href
  })
  afterEach(() => Promise.all(programs.splice(0).map(each => each.kill())))

  async function holder(variables: NodeJS.ProcessEnv): Promise<RunningProgram> {
    const env = { VIVARIUM_SECRET: 'sixteen bytes or more', VIVARIUM_ADDRESS: '127.0.0.0/8', ...variables }
    const program = new RunningProgram(process.execPath, [script], { cwd: folder, env, input: true })
    programs.push(program)
    await program.line(/^holds/)
    return program
  }

  it('begins no second fleet while a frozen member of a store that was deleted runs, and begins once that has ended', async () => {
    const first = await holder({ VIVARIUM_STORE: url })
    const fleets = new FleetsOfHost(url)
    await until('the fleet is announced', () => fleets.isOnThisHost())
    process.kill(first.child.pid!, 'SIGSTOP')
    await rename(fileURLToPath(url), join(folder, 'deleted'))
    const env = { VIVARIUM_SECRET: 'sixteen bytes or more', VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_STORE: url }
    const second = new RunningProgram(process.execPath, [script], { cwd: folder, env, input: true })
    programs.push(second)
    await second.line(/a process on this host still runs the fleet/)
    expect(await new FleetsOfHost(`${url}-other`).isOnThisHost()).to.equal(false)
    await first.kill()
    await second.line(/^holds/)
  })

  it("has ended only when its application has learnt of the death of the peer's thread", async () => {
    const [port] = await freePorts(1)
    const program = await holder({ VIVARIUM_STORE: url, VIVARIUM_PEER_PORT: `${port}` })
    const { processes } = new FileStore(fileURLToPath(url))
    const [id] = await readdir(join(fileURLToPath(url), 'vivarium.processes'))
    program.type('terminate the thread')
    await program.line(/^computes with a lease: true/)
    await until('the thread has ended', () => isRefused(port!))
    expect(await processes.stateOf(id!)).to.equal('running')
    await writeFile(join(folder, 'go-on'), '')
    await until('the end is proven', async () => (await processes.stateOf(id!)) === 'ended')
    expect(program.child.exitCode).to.equal(null)
  })

  it('needs no operator after a kill, although its adapter knows nothing of processes', async () => {
    for (const port of await freePorts(2)) await (await holder({ ADAPTER: url, VIVARIUM_PEER_PORT: `${port}` })).kill()
  })

  it('warns if the upload at its exit fails', async () => {
    // The store creates a missing folder again, so a file replaces a link to the folder in one step.
    await symlink(testFolder(), join(folder, 'var'))
    const program = await holder({ VIVARIUM_STORE: url })
    await writeFile(join(folder, 'file'), '')
    await rename(join(folder, 'file'), join(folder, 'var'))
    program.type('exit')
    await program.line(/the last writes may be missing from the store/)
  })

  describe("that runs as root in another user's folder", () => {
    beforeEach(async function () {
      if (process.getuid?.() === 0) return chown(folder, 1000, 1000)
      console.log('skipped: it needs root')
      this.skip()
    })

    async function entriesOfRoot(below = folder): Promise<string[]> {
      const names = await readdir(below, { recursive: true })
      const found = await Promise.all(names.map(name => lstat(join(below, name))))
      // The owner of the folder can remove what a write in flight has left.
      return names.filter((name, at) => found[at]!.uid === 0 && !/\.tmp|\.new$/.test(name))
    }

    it('leaves the store and the data directory to that user, also if it is killed', async () => {
      await (await holder({ VIVARIUM_STORE: url, VIVARIUM_DATA_DIR: join(folder, 'lib/data') })).kill()
      expect(await entriesOfRoot()).to.deep.equal([])
    })

    it('lets that user write a file again after root was killed while it wrote the same', async () => {
      const note = join(folder, 'join.note')
      await writeFile(`${note}.new`, '', { mode: 0o600 })
      process.seteuid!(1000)
      await writeAtomically(note, Buffer.from('later')).finally(() => process.seteuid!(0))
      expect(await readFile(note, 'utf8')).to.equal('later')
    })

    for (const step of ['close', 'exit'])
      it(`gives that user the later files of LevelDB at ${step}()`, async () => {
        const program = await holder({ VIVARIUM_STORE: url, VIVARIUM_DATA_DIR: join(folder, 'data') })
        await writeFile(join(folder, 'data/tree/later'), '')
        program.type(step)
        await program.ended
        expect(await entriesOfRoot()).to.deep.equal([])
      })

    it('gives away nothing that a link leads to', async () => {
      const outside = testFolder()
      for (const name of ['a', 'b']) await writeFile(join(outside, name), '')
      await symlink(outside, join(folder, 'soft'))
      await link(join(outside, 'a'), join(folder, 'hard'))
      await restoreOwnerLater(folder)()
      expect(await entriesOfRoot(outside)).to.have.members(['a', 'b'])
    })
  })
})
