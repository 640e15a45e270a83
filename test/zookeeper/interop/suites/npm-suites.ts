/**
 * The tests that the packages zookeeper and node-zookeeper-client ship, by their own runners.
 * No test of node-zookeeper-client opens a connection, so its example programs run too.
 */
import { cpSync, symlinkSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { folderOf, whyAbsent } from '../../../../benchmarks/npm-clients.ts'
import { RunningProgram } from '../../../support/running-program.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'
import type { Ensemble } from '../servers/ensemble.ts'
import { LEFT_OUT_OF_ZOOKEEPER } from './left-out.ts'
import type { Outcomes, Suite } from './suite.ts'

export const zookeeperSuites: readonly Suite[] = ['integration', 'unit'].map(kind => ({
  name: `zookeeper, ${kind}`,
  absence: () => whyAbsent('zookeeper'),
  async run(ensemble) {
    // ava runs nothing that lies in a node_modules.
    const [source, copy] = [folderOf('zookeeper'), temporaryFolder()]
    for (const name of ['package.json', 'lib', 'tests', 'build/Release/zookeeper.node']) {
      cpSync(join(source, name), join(copy, name), { recursive: true })
    }
    symlinkSync(dirname(source), join(copy, 'node_modules'))
    const leftOut = [...LEFT_OUT_OF_ZOOKEEPER.keys()].map(title => `--match=!${title}`)
    // Two of the tests create the same znode, hence --serial.
    const options = ['--tap', '--serial', '--timeout=60s', ...leftOut]
    return tap(copy, ['node_modules/.bin/ava', ...options, `tests/${kind}/**/*test.js`, '--', await follower(ensemble)])
  },
}))

export const nodeClientSuite: Suite = {
  name: 'node-zookeeper-client, unit',
  absence: () => whyAbsent('node-zookeeper-client'),
  run() {
    const options = ['--no-config', '--reporter=tap', '--timeout=60000', '--recursive']
    return tap(folderOf('node-zookeeper-client'), [resolve('node_modules/.bin/mocha'), ...options, 'test'])
  },
}

export const nodeClientExamples: Suite = {
  name: 'node-zookeeper-client, examples',
  absence: nodeClientSuite.absence,
  async run(ensemble) {
    const cwd = join(folderOf('node-zookeeper-client'), 'examples')
    const host = await follower(ensemble)
    const outcomes: Outcomes = new Map()
    for (const [name, args, printed] of examples(`/examples-${process.hrtime.bigint()}`)) {
      const program = new RunningProgram(process.execPath, [`${name}.js`, host, ...args], { cwd })
      await program.line(printed).then(
        () => outcomes.set(name, { status: 'passed', detail: '' }),
        error => outcomes.set(name, { status: 'failed', detail: error.message }),
      )
      // Some of them watch for ever.
      program.signal('SIGKILL')
      await program.ended
    }
    return outcomes
  },
}

const examples = (root: string): [name: string, args: string[], printed: RegExp][] => [
  ['create', [root], /successfully created/],
  ['mkdirp', [`${root}/a/b`], /\/a\/b is successfully created/],
  ['set', [root, 'grün'], /version: 1\.$/],
  ['get', [root], /has data: grün, version: 1$/],
  ['exists', [root], /exists and its version is: 1$/],
  ['list', [root], /are: \["a"\]/],
  // This client lists only one level, whatever the server.
  ['listSubTreeBFS', [`${root}/a`], /are: .*\/a\/b"\]/],
  ['acl', [`${root}/a/b`], /^ACL of node: .*"scheme"/],
  ['delete', [`${root}/a/b`], /is deleted/],
  ['removeRecursive', [root], /^Removed all nodes/],
  ['transaction', [], /^Transaction completed/],
]

/** These tests are written for one server: a session reads at once what another one wrote. */
async function follower(ensemble: Ensemble): Promise<string> {
  const leader = await ensemble.leader()
  return `127.0.0.1:${ensemble.servers.find(server => server !== leader)!.port}`
}

/** Runs a script that prints the Test Anything Protocol. Tests of one title are numbered. */
async function tap(cwd: string, args: readonly string[]): Promise<Outcomes> {
  const program = new RunningProgram(process.execPath, args, { cwd })
  await program.ended
  const printed = program.lines.join('\n')
  const outcomes: Outcomes = new Map()
  for (const [, not, title, skip] of printed.matchAll(/^(not )?ok \d+ (?:- )?(.*?)( # SKIP.*)?$/gm)) {
    let name = title!
    for (let number = 2; outcomes.has(name); number++) name = `${title} (${number})`
    outcomes.set(name, { status: not ? 'failed' : skip ? 'skipped' : 'passed', detail: not ? printed : (skip ?? '') })
  }
  if (outcomes.size === 0) throw new Error(`${args[0]} ran no test:\n${printed}`)
  return outcomes
}
