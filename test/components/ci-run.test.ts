/** .ci/run in a repository of its own, whose stages are stand-ins that take no time. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { root } from '../support/built.ts'
import { testFolder } from '../support/temporary-folders.ts'
import { until } from '../support/until.ts'

const ALL = ['lint', 'sim', 'seeds', 'crash', 'docker']
const STAGES = `
gate_stages() { "$1" first lint 1 bin/stage lint; "$1" compute sim 1 bin/stage sim; }
search_stages() { "$1" compute seeds 1 bin/stage seeds; }
faults_stages() { "$1" alone crash "\${CRASH_MINUTES:-1}" bin/stage crash; }
platforms_stages() { "$1" alone docker 1 bin/stage docker; }
`
/** Notes its name and seed, and then does what the untracked file does/NAME says. */
const STAGE = '#!/bin/bash\necho "$1 $TEST_SEED" >> ran\nif [[ -f does/$1 ]]; then source "does/$1"; fi\n'
/** It ends with 0 at a signal, as a service does. */
const HANGS = 'trap "exit 0" TERM; sleep 600 & echo $$ > hangs; wait'

class Checkout {
  readonly folder = testFolder()

  constructor() {
    for (const file of ['.ci/run', '.ci/allowed-skips']) cpSync(join(root, file), join(this.folder, file))
    this.write({ '.ci/stages': STAGES, '.ci/passed': '# A comment.\n', 'bin/stage': STAGE })
    this.write({ '.ci/install': '#!/bin/sh\n', 'bin/npm': '#!/bin/sh\n' })
    this.write({
      'lib/a.ts': '',
      'README.md': '',
      'CHANGELOG.md': '',
      'docs/bench.svg': '',
      'benchmarks/README.md': '',
    })
    this.git('init')
    this.git('add', '.')
    this.commit()
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [file, content] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, file)), { recursive: true })
      writeFileSync(join(this.folder, file), content, { mode: 0o755 })
    }
  }

  read(file: string): string {
    return existsSync(join(this.folder, file)) ? readFileSync(join(this.folder, file), 'utf8') : ''
  }

  git(...args: string[]): void {
    const { PATH } = process.env
    execFileSync('git', args, { cwd: this.folder, env: { PATH }, stdio: 'pipe' })
  }

  commit(): void {
    this.git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-am', 'A change')
  }

  /** The stages in .ci/passed. */
  get passed(): string[] {
    return [...this.read('.ci/passed').matchAll(/^[0-9a-f]{16} (\w+)/gm)].map(([, name]) => name!)
  }

  /** Runs it in a process group of its own, as a shell does. */
  begin(args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    rmSync(join(this.folder, 'ran'), { force: true })
    const { PATH } = process.env
    const env = { PATH: `${join(this.folder, 'bin')}:${PATH}`, ...variables }
    const child = spawn(join(this.folder, '.ci/run'), args, { env, detached: true })
    const ended = Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)])
    const result = ended.then(([[code], ...output]) => {
      const lines = [...this.read('ran').matchAll(/(\w+) (\d+)/g)]
      const seeds = [...new Set(lines.map(([, , seed]) => Number(seed)))]
      return { code, output: output.join(''), ran: lines.map(([, name]) => name!), seeds }
    })
    return { pid: child.pid!, result }
  }

  run(...args: Parameters<Checkout['begin']>) {
    return this.begin(...args).result
  }
}

describe('.ci/run', function () {
  this.timeout(60_000)
  let checkout: Checkout
  beforeEach(() => {
    checkout = new Checkout()
  })

  const interrupts = [
    ['Ctrl-C', 'crash', (pid: number) => process.kill(-pid, 'SIGINT')],
    ['Ctrl-C in a stage that computes', 'seeds', (pid: number) => process.kill(-pid, 'SIGINT')],
    ['SIGTERM', 'crash', (pid: number) => process.kill(pid, 'SIGTERM')],
    ['a closed terminal', 'crash', (pid: number) => process.kill(-pid, 'SIGHUP')],
  ] as const
  for (const [name, stage, interrupt] of interrupts)
    it(`--full ends its stage at ${name}, and the next call continues there`, async () => {
      checkout.write({ [`does/${stage}`]: HANGS })
      const { pid, result } = checkout.begin(['--full'])
      await until('the stage has begun', () => checkout.read('hangs') !== '')
      interrupt(pid)
      expect((await result).code).not.to.equal(0)
      expect(() => process.kill(Number(checkout.read('hangs')), 0)).to.throw('ESRCH')
      expect(checkout.passed).to.have.members(ALL.slice(0, ALL.indexOf(stage)))

      checkout.write({ [`does/${stage}`]: '' })
      const { code, ran, output } = await checkout.run(['--full'])
      expect([code, ran], output).to.deep.equal([0, ALL.slice(ALL.indexOf(stage))])
      expect(output).to.include('All stages have passed')
    })

  it('--full keeps its results in another clone and after a change of the docs, and not after any other', async () => {
    await checkout.run(['--full'])
    checkout.write({ 'README.md': 'a', 'CHANGELOG.md': 'b', 'docs/bench.svg': 'c', 'benchmarks/README.md': 'd' })
    checkout.commit()
    const clone = new Checkout()
    clone.git('fetch', checkout.folder)
    clone.git('reset', '--hard', 'FETCH_HEAD')
    expect(await clone.run(['--full'])).to.deep.include({ code: 0, ran: [] })

    clone.write({ 'lib/a.ts': 'not committed' })
    expect((await clone.run(['--full'])).ran).to.have.members(ALL)
    expect(clone.passed).to.have.members(ALL)
  })

  it('--full stops a stage at its limit, runs the later ones, and repeats only those that have failed', async () => {
    checkout.write({ 'does/crash': HANGS, 'does/seeds': 'exit 1', 'does/sim': 'echo "skipped: for no reason"' })
    const { code, output } = await checkout.run(['--full'], { CRASH_MINUTES: '0.01' })
    expect(code).to.equal(1)
    expect(output)
      .to.include('crash was stopped. Its limit is 0.01 minutes')
      .and.match(/not yet.*: sim seeds crash$/m)
    rmSync(join(checkout.folder, 'does'), { recursive: true })
    expect(await checkout.run(['--full'])).to.deep.include({ code: 0, ran: ['sim', 'seeds', 'crash'] })
  })

  it('--full keeps no result of a stage that lacks a program, or after a file has changed under it', async () => {
    checkout.write({ 'does/seeds': 'echo "skipped: MinIO is not installed"', 'does/crash': 'echo new > lib/a.ts' })
    expect((await checkout.run(['--full'])).output).to.match(/not yet passed.*: seeds crash docker$/m)
    expect(checkout.passed).to.have.members(['lint', 'sim'])
  })

  it('runs the gate whole whatever has passed, and draws a fresh seed only for --search', async () => {
    expect((await checkout.run(['--full'], { TEST_SEED: '7' })).seeds).to.deep.equal([1])
    const results = checkout.read('.ci/passed')
    expect((await checkout.run([])).ran).to.have.members(['lint', 'sim'])
    expect(await checkout.run(['--faults'])).to.deep.include({ ran: ['crash'], seeds: [1] })
    expect((await checkout.run(['--search'])).seeds[0]).to.be.at.least(1_000_000)
    expect(checkout.read('.ci/passed')).to.equal(results)
  })
})
