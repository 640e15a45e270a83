import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { Contest, type ContestOptions } from '../../../benchmarks/contest.ts'
import { Elections } from '../../../benchmarks/elections.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe("V8's flag of `vivarium serve` in a benchmark", function () {
  this.timeout(120_000)
  const { NODE_OPTIONS = '' } = process.env
  afterEach(() => Object.assign(process.env, { NODE_OPTIONS }))

  /** For each contestant, whether its one member has had the flag. */
  async function flagsWith(embedded: ContestOptions['embedded']): Promise<Record<string, boolean>> {
    const folder = testFolder()
    // The tag is a hash of V8's version and flags.
    const savesTag = `
      import { writeFileSync } from 'node:fs'
      import { cachedDataVersionTag } from 'node:v8'
      import { isMainThread } from 'node:worker_threads'
      const file = new URL(process.pid, import.meta.url)
      if (isMainThread) process.on('exit', () => writeFileSync(file, String(cachedDataVersionTag())))`
    writeFileSync(join(folder, 'tag.mjs'), savesTag)
    Object.assign(process.env, { NODE_OPTIONS: `--import ${pathToFileURL(join(folder, 'tag.mjs'))}` })
    const tagOf = (pid: number | string) => readFileSync(join(folder, `${pid}`), 'utf8')
    const withFlag = tagOf(
      `${execFileSync(process.execPath, ['--heap-growing-percent=300', '-p', '""+process.pid'])}`.trim(),
    )
    const sizes = { ms: 0, rounds: 1, settleMs: 0, nodes: 0, full: false }
    const options = { ...sizes, alone: true, embedded, progress: () => {}, elections: new Elections(() => {}) }
    const contest = await Contest.open(options, { voters: 1, observers: 0 })
    const pids = [...contest.ensembles, ...contest.applications].map(([who, each]) => [who, each.pids()[0]!] as const)
    await contest.close()
    return Object.fromEntries(pids.map(([who, pid]) => [who, tagOf(pid) === withFlag]))
  }

  it('is set in the servers, and not in the embedded peers beside them', async () => {
    expect(await flagsWith('beside')).to.deep.equal({ serve: true, embedded: false })
  })

  it('is not set if the peers stand for those of an application', async () => {
    expect(await flagsWith('instead')).to.deep.equal({ vivarium: false, embedded: false })
  })
})
