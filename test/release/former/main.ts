/**
 * Runs the programs of the former release's manual, with their tests from Git, on the packed present package.
 *
 *   npm run suite -- former-release [PATH…] [OPTIONS OF MOCHA]
 *
 * With paths, such as test/docs/guide, it runs the files of that release that begin with one of them.
 * A failure is a break of compatibility: fix the product, or make the step of the change log in steps.ts.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { WORKERS } from '../../support/lanes/lanes.ts'
import { removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { write } from '../bundlers/project.ts'
import { checkOutWithPackage } from './checkout.ts'
import { exceptions, FORMER_RELEASE } from './exceptions.ts'

const FOLDER = 'test/docs'

/** A hook for mocha. It removes the excepted ones, so that `--grep` stays free. */
const withoutTitles = (titles: readonly string[]) => `
  const isExcepted = test => ${JSON.stringify(titles)}.some(title => test.fullTitle().includes(title))
  function prune(suite) {
    suite.tests = suite.tests.filter(test => !isExcepted(test))
    suite.suites.forEach(prune)
  }
  export const mochaHooks = { beforeAll() { prune(this.test.parent) } }`

function chosenFiles(folder: string, paths: readonly string[]): string[] {
  const all = readdirSync(join(folder, FOLDER), { recursive: true })
    .map(name => `${FOLDER}/${name}`)
    .filter(file => file.endsWith('.test.ts'))
  const beginningWith = (files: readonly string[], path: string): string[] => {
    const found = files.filter(file => file.startsWith(path))
    if (found.length > 0) return found
    throw new Error(`no test file of ${FORMER_RELEASE} begins with ${path}, or exceptions.ts lists each`)
  }
  const excepted = exceptions.flatMap(({ files = [] }) => files.flatMap(path => beginningWith(all, `test/${path}`)))
  const left = all.filter(file => !excepted.includes(file)).sort()
  return paths.length === 0 ? left : paths.flatMap(path => beginningWith(left, path))
}

const paths = process.argv.slice(2)
const firstOption = paths.findIndex(word => word.startsWith('-'))
const options = firstOption < 0 ? [] : paths.splice(firstOption)
const folder = temporaryFolder()
try {
  await checkOutWithPackage(FORMER_RELEASE, folder)
  write(folder, { 'excepted.mjs': withoutTitles(exceptions.flatMap(({ titles = [] }) => titles)) })
  const files = chosenFiles(folder, paths)
  console.log(`${files.length} test files of ${FORMER_RELEASE} run on the packed package. Exceptions:`)
  for (const { reason, files = [], titles = [] } of exceptions)
    console.log([reason, ...files, ...titles].join('\n    '))
  const hooks = ['--require', './test/support/lanes/setup.ts', '--require', './excepted.mjs']
  const parallel = files.length > 1 && WORKERS > 1 ? ['--parallel', '--jobs', `${WORKERS}`] : []
  const args = ['node_modules/mocha/bin/mocha.js', ...files, ...hooks, ...parallel, ...options]
  const mocha = spawn(process.execPath, args, { cwd: folder, stdio: 'inherit' })
  // Mocha passes only SIGINT on to the process that runs the tests.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => mocha.kill('SIGINT'))
  const [code] = await once(mocha, 'close')
  process.exitCode = code === 0 ? 0 : 1
} finally {
  removeFolder(folder)
}
