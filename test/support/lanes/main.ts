/**
 * `npm test`: runs the lanes of lanes.ts side by side. Its arguments go to mocha.
 * - It prints a suite when the suite has ended, so the lines of different lanes do not mix.
 * - It ends as mocha does: with the counts of all lanes, and their failures.
 * - A lane that dies or is stopped counts as a failure.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { sep } from 'node:path'
import { createInterface } from 'node:readline'
import { laneOf, lanes } from './lanes.js'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')
const COUNT = /^ {2}(\d+) (passing|pending|failing)(?: \(\w+\))?$/

const files = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .filter(path => path.endsWith('.test.ts'))
  .map(path => path.replaceAll(sep, '/'))
  .sort()
const counts = { passing: 0, pending: 0, failing: 0 }
const failures: string[] = []
const elapsed = (): string => `${Math.round(process.uptime())}s`

const durations = await Promise.all(lanes.map(({ name }, index) => run(name, index)))
console.log(`\n  lanes: ${durations.join(', ')}\n\n  ${counts.passing} passing (${elapsed()})`)
if (counts.pending > 0) console.log(`  ${counts.pending} pending`)
if (counts.failing > 0) console.log(`  ${counts.failing} failing\n${failures.join('\n')}`)
process.exitCode = counts.failing > 0 ? 1 : 0

/** Resolves with the name and the duration of the lane. */
async function run(name: string, index: number): Promise<string> {
  const own = files.filter(path => laneOf(path) === index).map(path => `test/${path}`)
  const args = [MOCHA, ...own, '--no-color', '--require', './test/support/lanes/setup.ts', ...process.argv.slice(2)]
  const env = { ...process.env, TEST_LANE: `${index}` }
  const mocha = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
  const closed = once(mocha, 'close')
  // Mocha passes only SIGINT on to the process that runs the tests.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => mocha.kill('SIGINT'))
  const counted = new Set<string>()
  const lines: string[] = []
  let last = ''
  for await (const line of createInterface({ input: mocha.stdout })) {
    const [, count, kind] = COUNT.exec(line) ?? []
    if (kind !== undefined) {
      counts[kind as keyof typeof counts] += Number(count)
      counted.add(kind)
    } else if (line === '' && !counted.has('failing')) print(lines.splice(0))
    else lines.push(line)
    last = line.trim() || last
  }
  const [code, signal] = await closed
  if (counted.has('failing')) failures.push(...lines)
  else {
    print(lines)
    if (code !== 0 || !counted.has('passing')) {
      counts.failing += 1
      failures.push(`\n  1) the lane "${name}" ended with ${signal ?? code}. Its last line: ${last}`)
    }
  }
  return `${name} ${elapsed()}`
}

function print(suite: readonly string[]): void {
  if (suite.length > 0) console.log(`\n${suite.join('\n')}`)
}
