/**
 * npm run suite -- bundlers [--only webpack,yarn] [--keep]
 *
 * Packs the package, and runs the trials of trials.ts with it, two at a time. Needs npm's registry.
 * `--keep` leaves their folders.
 */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { keepFolder, removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { lowestRxjs, npmInstall, pack, writeApplication } from './project.ts'
import { installTools } from './tools.ts'
import { trials } from './trials.ts'

const all = Object.keys(trials)
const { values } = parseArgs({
  options: { only: { type: 'string', default: all.join() }, keep: { type: 'boolean', default: false } },
})
const names = values.only.split(',')
if (!names.every(name => all.includes(name))) {
  console.error(`--only takes some of ${all.join()}, and got ${JSON.stringify(values.only)}`)
  process.exit(2)
}

// Outside the repository, whose node_modules would supply what a tool has left out.
const folder = temporaryFolder()
if (values.keep) {
  keepFolder(folder)
  console.log(`kept: ${folder}`)
}

const template = join(folder, 'template')
const [tarball] = await Promise.all([installPackage(), installTools()])
const waiting = names.values()
await Promise.all([runTrials(), runTrials()])

async function runTrials(): Promise<void> {
  for (const name of waiting) await runTrial(name)
}

async function runTrial(name: string): Promise<void> {
  const began = performance.now()
  const [project, deployed] = [join(folder, `${name}-project`), join(folder, name)]
  cpSync(template, project, { recursive: true, verbatimSymlinks: true })
  try {
    await trials[name]!({ tarball, project, deployed, remove: () => removeFolder(project) })
    console.log(`${name}: ok in ${Math.round((performance.now() - began) / 1000)} s`)
  } catch (error) {
    console.log(`${name}: FAILED\n${(error as Error).message}`)
    process.exitCode = 1
  }
}

async function installPackage(): Promise<string> {
  const tarball = await pack(folder)
  await npmInstall(template, { vivarium: `file:${tarball}`, rxjs: lowestRxjs })
  writeApplication(template)
  return tarball
}
