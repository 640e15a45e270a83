/**
 * The same service (turns.ts) as three processes: in Python with kazoo, in Java with Curator, in Node.js with vivarium.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { bundled } from '../../support/children.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import type { ObserverSlot } from './fleet.ts'
import { SHORT_LIVED_JVM, ZOOKEEPER_JARS } from './java.ts'
import type { Turns } from './turns.ts'

const CURATOR = '/usr/share/java/curator-recipes.jar'
/** Its manifest names the other jars of Curator, but no logger. */
const JARS = [CURATOR, ...ZOOKEEPER_JARS, '/usr/share/java/slf4j-nop.jar']
/** Debian's Python: its packages include kazoo. */
export const PYTHON = '/usr/bin/python3'
/** npm starts tests and benchmarks in the folder of the repository. */
const FOLDER = resolve('test/zookeeper/interop')

/**
 * The reason why one of the services cannot run. Undefined if all can.
 * It compiles the service in Java and blocks for seconds, so call it before any session is open.
 */
export function absence(): string | undefined {
  if (spawnSync(PYTHON, ['-c', 'import kazoo']).status !== 0) return 'no kazoo: apt-get install python3-kazoo'
  if (!existsSync(CURATOR)) return 'no Curator: apt-get install libcurator-recipes-java'
  if (spawnSync('javac', ['-version']).status !== 0) return 'no javac: apt-get install default-jdk-headless'
  classPath()
  return undefined
}

/** @param hosts the client ports: `127.0.0.1:2181,127.0.0.1:2182` */
export function kazoo(hosts: string, turns: Turns): RunningProgram {
  return run(PYTHON, [join(FOLDER, 'contender.py'), hosts, ...listed(turns)])
}

/** @param hosts as for kazoo */
export function curator(hosts: string, turns: Turns): RunningProgram {
  return run('java', [...SHORT_LIVED_JVM, '-cp', classPath(), 'Contender', hosts, ...listed(turns)])
}

export function vivarium(slot: ObserverSlot, turns: Turns): RunningProgram {
  const program = join(FOLDER, 'contender.ts')
  return run(process.execPath, [bundled(program), JSON.stringify(slot), JSON.stringify(turns)])
}

function listed({ kind, path, name, contenders, rounds, holdMs, sessionMs, ledger }: Turns): string[] {
  return [kind, path, name, `${contenders}`, `${rounds}`, `${holdMs}`, `${sessionMs}`, ledger]
}

function run(command: string, args: readonly string[]): RunningProgram {
  return new RunningProgram(command, args, { cwd: resolve('.') })
}

let classes: string | undefined

/** The jars of Curator, and the Java programs of these tests. The first call compiles them. */
export function classPath(): string {
  if (classes === undefined) {
    const folder = temporaryFolder()
    const sources = ['Contender.java', 'clients/CuratorRecipes.java'].map(name => join(FOLDER, name))
    execFileSync('javac', [
      ...SHORT_LIVED_JVM.map(flag => `-J${flag}`),
      '-cp',
      JARS.join(':'),
      '-d',
      folder,
      ...sources,
    ])
    classes = folder
  }
  return [...JARS, classes].join(':')
}
