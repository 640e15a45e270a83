/**
 * Follows a page as its reader does: saves each block with the mark `saved`, and runs the lines of the blocks with the
 * mark `commands`. Free ports replace those of the page.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { OF_READER, RunningProgram } from '../support/running-program.ts'
import { textOf } from './page-list.ts'

export const CLEAN_EXIT = { code: 0, signal: null }

/** Call it in a `describe`. Its tests share the folder of the programs. */
export function followPage(page: string, ports: readonly number[]) {
  // Inside the package, so that 'vivarium' resolves to the package by its own name, as in an application.
  const folder = join(root, 'dist', `page-${basename(page, '.md')}`)
  const commands = new Map<string, string[]>()
  const started: RunningProgram[] = []
  let base: number
  const portOf = (shown: number): number => base + 1 + ports.indexOf(shown)

  /** `exec` lets a signal reach the program itself. */
  function run(name: string): RunningProgram[] {
    const programs = commands
      .get(name)!
      .map(line => new RunningProgram('/bin/sh', ['-c', `exec env ${line}`], { cwd: folder, env: OF_READER }))
    started.push(...programs)
    return programs
  }

  before(async () => {
    builtFile('lib', 'index.js')
    mkdirSync(folder, { recursive: true })
    base = await freeBasePort(ports.length)
    const text = textOf(page).replaceAll(/\b\d+\b/g, shown => (ports.includes(+shown) ? `${portOf(+shown)}` : shown))
    for (const [, mark, name, block] of text.matchAll(/<!-- (saved|commands): (\S+) -->\n```\w+\n([\s\S]*?)\n```/g)) {
      if (mark === 'saved') writeFileSync(join(folder, name!), `${block}\n`)
      else commands.set(name!, block!.split('\n'))
    }
  })
  afterEach(() => Promise.all(started.splice(0).map(program => program.kill())))
  after(() => rmSync(folder, { recursive: true, force: true }))

  return { run, portOf }
}

export async function stop(program: RunningProgram, signal: NodeJS.Signals): Promise<void> {
  program.signal(signal)
  expect(await program.ended, program.lines.join('\n')).to.deep.equal(CLEAN_EXIT)
}
