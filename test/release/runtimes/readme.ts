/**
 * npm run suite -- runtimes [--grep Bun]
 *
 * Bun and Deno run the README's program and the manual's three members, with the packed package. Needs npm's registry.
 * The runtimes come from their own npm packages, and stay below node_modules/.cache.
 */
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { expect } from 'chai'
import { joined, type Program, programsOf } from '../../docs/markdown.ts'
import { textOf } from '../../docs/page-list.ts'
import { exactly, startMembers } from '../../docs/page-members.ts'
import { root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER, RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { npmInstall, pack, run, write } from '../bundlers/project.ts'
import { MEMBER_OUTPUT, memberProgram } from '../member-program.ts'

const runtimes = [
  { name: 'Bun', version: '1.5.0', flags: ['--no-install'] },
  { name: 'Deno', version: '2.9.6', flags: ['run', '--allow-all', '--cached-only'] },
]

/** Uses what the README may not: LevelDB's binary, and a second start. */
const ON_DISK = `import { start } from 'vivarium'
for (let round = 0; round < 2; round++) {
  const zk = await start({ env: { VIVARIUM_DATA_DIR: './kept' } })
  console.log(String((await zk.update('/starts', (count = 0) => count + 1, { upsert: true })).value))
  await zk.close()
}`

const VALUE = 'the password of the database. '.repeat(200)

/** A member of two, which listens at its one of `ports`, and is dialled at its one of `dialled`. */
const linkedProgram = (ports: readonly number[], dialled: readonly number[]) => `import { json, Peer } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'
const id = Number(process.argv[2])
const members = { 1: 'tcp://127.0.0.1:${dialled[0]}', 2: 'tcp://127.0.0.1:${dialled[1]}' }
const transport = tcp({ port: [${ports}][id - 1], secret: 'the secret of two runtimes' })
const peer = await Peer.open({ id, members, dataDir: ':memory:', transport })
await peer.serving()
await (await peer.client({ codec: json })).create('/value-' + id, '${VALUE}')
console.log('written')`

const programs = [
  ...joined(programsOf(textOf('README.md'))).filter(({ marks }) => marks.has('run')),
  ...programsOf(textOf('docs/guide/transports.md')).filter(({ marks }) => marks.has('run')),
  ...programsOf(textOf('docs/guide/groups.md')).filter(({ marks }) => marks.has('members')),
]

/** The install script of each package puts the binary in its place. */
async function install(name: string, version: string): Promise<string> {
  const folder = join(root, 'node_modules', '.cache', 'runtimes', `${name}@${version}`)
  const stamp = join(folder, 'installed')
  if (!existsSync(stamp)) {
    await npmInstall(folder, { [name]: version })
    await run(folder, ['npm', 'rebuild', name])
    writeFileSync(stamp, '')
  }
  return join(folder, 'node_modules', '.bin', name)
}

describe('the programs of the README', function () {
  this.timeout(600_000)
  const project = testFolder()

  before(async () => {
    expect(programs).not.to.deep.equal([])
    await npmInstall(project, { vivarium: `file:${await pack(project)}` })
    // No check for updates, no crash reports, no warnings of a busy machine, and no files in the home directory.
    const quiet = { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NO_COLOR: '1', VIVARIUM_LOG_LEVEL: 'error' }
    Object.assign(process.env, quiet, OF_READER, {
      DENO_DIR: join(project, 'deno'),
      BUN_RUNTIME_TRANSPILER_CACHE_PATH: '0',
    })
  })

  for (const { name, version, flags } of runtimes)
    describe(`with ${name} ${version}`, () => {
      let binary: string
      let folder: string
      let started: RunningProgram[]

      before(async () => {
        binary = await install(name.toLowerCase(), version)
      })
      beforeEach(() => {
        folder = testFolder(join(project, 'program-'))
        started = []
      })
      afterEach(() => Promise.all(started.map(program => program.kill())))

      async function expectOutput(text: string, output: readonly string[] | undefined): Promise<void> {
        write(folder, { 'main.mjs': text })
        const program = new RunningProgram(binary, [...flags, 'main.mjs'], { cwd: folder })
        started.push(program)
        expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
        if (output !== undefined) expect(plain(program.lines)).to.equal(plain(output))
      }

      async function expectMembers({ text, marks, output }: Program): Promise<void> {
        const { members, start } = await startMembers(folder, text, Number(marks.get('members')), [binary, ...flags])
        started.push(...members)
        const last = exactly(output!.at(-1)!)
        await Promise.all(members.map(member => member.line(last)))
        if (!marks.has('restarts')) return
        await members[0]!.kill()
        started.push(start(1))
        await started.at(-1)!.line(last)
      }

      for (const [index, program] of programs.entries())
        it(`program ${index + 1} prints what its page shows`, () =>
          program.marks.has('members') ? expectMembers(program) : expectOutput(program.text, program.output))

      it('the counter shares its count with Node.js', async () => {
        write(folder, { 'main.mjs': programsOf(textOf('README.md'))[0]!.text })
        started.push(new RunningProgram(binary, [...flags, 'main.mjs'], { cwd: folder }))
        await started[0]!.line(/^count: 2$/)
        started.push(new RunningProgram(process.execPath, ['main.mjs'], { cwd: folder }))
        expect(Number((await started[1]!.line(/^count: (\d+)$/))[1])).to.be.at.least(2)
      })

      it('a link with a secret to Node.js is encrypted', async () => {
        const [first, second, proxyPort] = await freePorts(3)
        const seen: Buffer[] = []
        await using proxy = createServer(one => {
          const other = connect(first!, '127.0.0.1')
          for (const side of [one, other]) side.on('data', (data: Buffer) => seen.push(data))
          // The end of a member resets its link.
          pipeline(one, other, one, () => {})
        })
        await once(proxy.listen(proxyPort, '127.0.0.1'), 'listening')
        write(folder, { 'main.mjs': linkedProgram([first!, second!], [proxyPort!, second!]) })
        started.push(new RunningProgram(binary, [...flags, 'main.mjs', '1'], { cwd: folder }))
        started.push(new RunningProgram(process.execPath, ['main.mjs', '2'], { cwd: folder }))
        await Promise.all(started.map(program => program.line(/^written$/))).finally(() =>
          Promise.all(started.map(program => program.kill())),
        )
        expect(Buffer.concat(seen).length).to.be.above(2 * VALUE.length)
        expect(Buffer.concat(seen).includes(VALUE.slice(0, 32))).to.equal(false)
      })

      it('a peer keeps its data on disk', () => expectOutput(ON_DISK, ['1', '2']))

      it('the processes of bench share one clock', async () => {
        const loops = readFileSync(join(root, 'dist/modules/lib/cli/bench/loops.js'), 'utf8')
        // Without a common zero, the process that has run for longer has the later time.
        const timeAfter = async (ms: number): Promise<number> => {
          write(folder, { 'main.mjs': `${loops}\nsetTimeout(() => console.log(String(monotonicMs())), ${ms})` })
          const program = new RunningProgram(binary, [...flags, 'main.mjs'], { cwd: folder })
          started.push(program)
          await program.ended
          return Number(program.lines[0])
        }
        expect(await timeAfter(1000)).to.be.below(await timeAfter(0))
      })

      it('a member has its own thread', async () =>
        expectOutput(memberProgram((await freePorts(1))[0]!), MEMBER_OUTPUT))
    })
})

/** Each runtime prints objects in its own way: the quotes, the line breaks and a last comma differ. */
function plain(lines: readonly string[]): string {
  return lines
    .join(' ')
    .replaceAll('"', "'")
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/, (?=[}\]])/g, ' ')
}
