/**
 * Runs the test files of some lanes in mocha's worker processes.
 *
 *   main.ts LANE[,LANE] [PATH…] [OPTIONS OF MOCHA]
 *
 * With paths, it runs all tests of the files that begin with one of them. `unit` alone never runs a file of another
 * lane. Without paths, it ends with a list of the slowest files.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { root } from '../built.ts'
import { temporaryFolder } from '../temporary-folders.ts'
import { slowestFiles } from './file-times.ts'
import { laneOf, pathInTests, testFiles, WORKERS } from './lanes.ts'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')
/** The objects of a simulation die young. A large young generation avoids copying them. */
const FOR_SIMULATIONS = ['--v8-max-semi-space-size=32']

const [names = '', ...rest] = process.argv.slice(2)
const chosen = names.split(',')
const firstOption = rest.findIndex(word => word.startsWith('-'))
const options = firstOption < 0 ? [] : rest.splice(firstOption)
const paths = rest.map(pathInTests)

// A file of any lane can have tests of the lane `long`.
const isChosen = (file: string) => chosen.includes(laneOf(file)!) || chosen.includes('long')
const named = testFiles().filter(file => paths.some(path => file.startsWith(path)))
const files = paths.length === 0 ? testFiles().filter(isChosen) : names === 'unit' ? named.filter(isChosen) : named
if (files.length === 0) {
  const hint = named.length > 0 ? ' These tests need the build or the machine: run them with npm test.' : ''
  console.error(`No ${names === 'unit' ? 'unit ' : ''}test file begins with ${rest.join(' or ')}.${hint}`)
  process.exit(2)
}

const args = [MOCHA, ...(names === 'simulated' ? FOR_SIMULATIONS : []), ...files.map(file => join('test', file))]
// With --parallel and one job, mocha cannot load ES modules. A debugger sees no worker.
const isSerial = WORKERS === 1 || /(^| )((--jobs|-j)[ =]?[01]|--inspect\S*)( |$)/.test(options.join(' '))
if (files.length > 1 && !isSerial) args.push('--parallel', '--jobs', `${WORKERS}`)
// setup.ts reads these variables.
const times = join(temporaryFolder(), 'times')
const env = { ...process.env, TEST_TIMES: times, TEST_LANES: paths.length === 0 ? names : '' }
const mocha = spawn(process.execPath, [...args, ...options], { cwd: root, env, stdio: 'inherit' })
// Mocha passes only SIGINT on to the process that runs the tests.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => mocha.kill('SIGINT'))
const [code] = await once(mocha, 'close')
// Outside the gate, the output ends with the failures.
if (!isSerial && names !== 'prose' && paths.length === 0 && (code === 0 || 'CI' in process.env))
  console.log(slowestFiles(times))
process.exitCode = code === 0 ? 0 : 1
