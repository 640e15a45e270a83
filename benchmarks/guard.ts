/**
 * Does a start or an operation cost more CPU time, or a member more memory, than before the last landing?
 *
 * - It fails when the ratio lies above 1.15 with 95 % certainty.
 * - The former version is built by its own script, with this version's packages. Then it gets this version's compiled
 *   benchmarks. The measured programs import only the entry files of the package, so they run its shipped build.
 *
 *   npm run bench:guard [-- --against COMMIT]
 */
import { execFileSync } from 'node:child_process'
import { mkdir, rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { costRatios, costTable } from './cpu-costs.ts'
import { type Landing, lastLanding } from './last-landing.ts'
import { copyBenchmarks } from './other-build.ts'
import { endAllAtExit, removeFolder, temporaryFolder } from './processes.ts'

const RATIO_MAX = 1.15
/** The sources that affect a running peer. */
const SOURCES = ['lib', 'transports', 'package-lock.json']

const root = join(import.meta.dirname, '../..')
const git = (...args: readonly string[]) =>
  execFileSync('git', ['-C', root, ...args], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
const asked = parseArgs({ options: { against: { type: 'string' } } }).values.against
const landing = asked === undefined ? lastLanding(git, SOURCES) : { commit: asked, why: 'as asked' }

endAllAtExit()
if (landing === undefined) console.log('not compared: this clone has no earlier commit with other sources')
else if (git('diff', '--name-only', landing.commit, '--', ...SOURCES) === '')
  console.log(`not compared: ${SOURCES.join(', ')} are the same at ${landing.commit} (${landing.why})`)
else process.exitCode = (await compare(landing)) ? 0 : 1

/** Resolves with false if one has become more expensive. */
async function compare({ commit, why }: Landing): Promise<boolean> {
  const name = git('log', '-1', '--format=%h of %cs: %s', commit).trim()
  console.log(`compared with ${name} (${why})`)
  const scratch = await temporaryFolder()
  try {
    const ratios = await costRatios({ before: await build(commit, join(scratch, 'source')), now: root }, scratch)
    console.log('CPU time in ms: of a start above bare Node.js, and of the servers for one operation')
    console.log('resident memory in MiB: of a member of start() above bare Node.js')
    console.log(`a regression is a ratio above ${RATIO_MAX}`)
    console.log(costTable(['before', 'now'], ratios))
    const regressed = ratios.filter(({ low }) => low > RATIO_MAX).map(({ operation }) => operation)
    if (regressed.length > 0) console.log(`regressed: ${regressed.join(', ')}`)
    return regressed.length === 0
  } finally {
    await removeFolder(scratch)
  }
}

async function build(commit: string, folder: string): Promise<string> {
  await mkdir(folder)
  const archive = execFileSync('git', ['-C', root, 'archive', commit], { maxBuffer: 2 ** 30 })
  execFileSync('tar', ['-x', '-C', folder], { input: archive })
  await symlink(join(root, 'node_modules'), join(folder, 'node_modules'))
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: folder, stdio: 'inherit' })
  await rm(join(folder, 'dist/benchmarks'), { recursive: true, force: true })
  await copyBenchmarks(folder)
  return folder
}
