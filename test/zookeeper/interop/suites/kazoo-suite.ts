/** kazoo's own tests. kazoo_suite.py runs them, and asks this side to stop and start servers. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { RunningProgram } from '../../../support/running-program.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'
import type { Ensemble } from '../servers/ensemble.ts'
import { secrets } from '../servers/secrets.ts'
import { LEFT_OUT_OF_KAZOO } from './left-out.ts'
import type { Outcome, Outcomes, Suite } from './suite.ts'

/** `.ci/install kazoo` makes this virtual environment from requirements.txt. */
const KAZOO_PYTHON = resolve('node_modules/.cache/kazoo/bin/python')
const READ_ONLY = 'test_connection.py::TestReadOnlyMode'
const RUN_MS = 900_000

export const kazooSuite: Suite = {
  name: 'kazoo',
  absence: kazooAbsence,
  run: (ensemble, only = ['.']) => pytest(ensemble, only, [...LEFT_OUT_OF_KAZOO.keys(), READ_ONLY]),
}

/** kazoo gives this test an ensemble with local sessions. */
export const kazooReadOnlySuite: Suite = {
  name: 'kazoo, read-only mode',
  absence: kazooAbsence,
  run: ensemble => pytest(ensemble, [READ_ONLY], []),
}

function kazooAbsence(): string | undefined {
  const { status } = spawnSync(KAZOO_PYTHON, ['-c', 'import kazoo, pytest'])
  return status === 0 ? undefined : 'no kazoo from PyPI: .ci/install kazoo'
}

async function pytest(ensemble: Ensemble, tests: readonly string[], deselect: readonly string[]): Promise<Outcomes> {
  const folder = temporaryFolder()
  const report = join(folder, 'report.json')
  const { hosts, secureHosts } = ensemble
  const job = JSON.stringify({ hosts, secureHosts, secrets: secrets(), report, tests, deselect })
  const program = new RunningProgram(KAZOO_PYTHON, [resolve('test/zookeeper/interop/suites/kazoo_suite.py'), job], {
    cwd: folder,
    env: {
      CI: '1',
      EVENTLET_NO_GREENDNS: 'yes',
      KRB5_TEST_ENV: '',
      TMPDIR: folder,
      ZOOKEEPER_VERSION: await ensemble.version(),
    },
    input: true,
    lineWaitMs: RUN_MS,
  })
  const kill = () => program.signal('SIGKILL')
  process.prependOnceListener('exit', kill)
  try {
    // pytest exits with 1 if tests fail, and with more if it cannot run them.
    if ((await serveRequests(program, ensemble)) > 1) throw new Error(program.lines.join('\n'))
  } finally {
    process.off('exit', kill)
    await program.kill()
  }
  return new Map(Object.entries<Outcome>(JSON.parse(readFileSync(report, 'utf8'))))
}

/** Resolves with the exit code of pytest. */
async function serveRequests(program: RunningProgram, ensemble: Ensemble): Promise<number> {
  for (;;) {
    const [, request, number] = await program.line(/^@(start|stop|end) (\d+)$/, program.lines.length)
    if (request === 'end') {
      await program.ended
      return Number(number)
    }
    const server = ensemble.servers[Number(number)]!
    if (request === 'stop') {
      await server.kill()
    } else {
      server.start()
      await ensemble.leader()
    }
    program.type('done')
  }
}
