/** The built program in pipes, and in a terminal that script(1) makes: its shell, and completion in real shells. */
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify, stripVTControlCharacters } from 'node:util'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'
import { Workplace } from './servers.ts'

const { PATH } = process.env

describe('vivarium in pipes and terminals', function () {
  this.timeout(90_000)
  const place = new Workplace()
  const surroundings = () => ({
    cwd: place.folder,
    env: {
      PATH: `${place.folder}:${PATH}`,
      HOME: place.folder,
      TERM: 'vt100',
      VIVARIUM_SERVER: place.server,
      VIVARIUM_TIMEOUT: '30000',
    },
  })
  const sh = (script: string) => promisify(execFile)('sh', ['-c', script], surroundings())

  /** The returned function types keys, and waits for new output. */
  function terminal(test: Mocha.Context, program: string) {
    for (const tool of ['script', program.split(' ')[0]!]) {
      if (spawnSync(tool, ['--version'], surroundings()).status === 0) continue
      console.log(`      skipped: ${tool} is not installed`)
      test.skip()
    }
    const child = spawn('script', ['-qec', `stty cols 200 rows 50; exec ${program}`, '/dev/null'], surroundings())
    const closed = once(child, 'close')
    place.atEnd(() => Promise.all([child.kill('SIGKILL'), closed]))
    let screen = ''
    child.stdout.on('data', chunk => (screen += chunk))
    const type = async (keys: string, expected: RegExp): Promise<void> => {
      screen = ''
      child.stdin.write(keys)
      const signal = AbortSignal.timeout(40_000)
      while (!expected.test(stripVTControlCharacters(screen)))
        await once(child.stdout, 'data', { signal }).catch(() => expect.fail(`no ${expected} in ${screen}`))
    }
    return { type, closed }
  }

  before(async () => {
    const script = `#!/bin/sh\nexec '${process.execPath}' '${builtFile('lib', 'cli', 'main.js')}' "$@"\n`
    writeFileSync(join(place.folder, 'vivarium'), script, { mode: 0o755 })
    await place.run(['create', '-p', `/names/a:b c'$(echo x)*`, 'found it'])
  })

  it('passes a large value through pipes, and ends quietly when its reader leaves', async () => {
    const script = `head -c 900000 /dev/urandom | tee value | vivarium set /large --upsert
      vivarium get /large | cmp - value
      for command in get watch; do { vivarium $command /large; echo $? >&2; } | head -c 1 >/dev/null; done`
    expect(await sh(script)).to.include({ stdout: '', stderr: '0\n0\n' })
  })

  it('exits on SIGTERM while its output is blocked', async () => {
    await place.run('create /unread -', { stdin: Buffer.alloc(900_000) })
    const child = spawn('vivarium', ['get', '/unread'], surroundings())
    place.atEnd(async () => child.stdout.destroy())
    await new Promise(resolve => child.stdout.on('readable', resolve))
    child.kill('SIGTERM')
    expect(await once(child, 'exit')).to.deep.equal([143, null])
  })

  it('has a shell that completes, is interrupted, and remembers no credentials', async function () {
    const { type, closed } = terminal(this, 'vivarium shell')
    await type('', /vivarium \/> /)
    await type('cd names\r', /\/names> /)
    await type('get a', /get a/)
    await type('\t', /\* /)
    await type('\r', /found it.*> /s)
    await type('watch .\r', /watching/)
    await type('\x03', /> /)
    await type('whoami\r', /ip:.*> /s)
    await type('addauth digest alice:hunter2\r', /\n.*> /s)
    await type('\x04', /\n/)
    expect(await closed).to.deep.equal([0, null])
    const history = join(place.folder, '.vivarium_history')
    expect(readFileSync(history, 'utf8')).to.not.include('hunter2')
    expect(statSync(history).mode & 0o777).to.equal(0o600)
    const next = terminal(this, 'vivarium shell')
    await next.type('', /> /)
    await next.type('\x1b[A', /whoami/)
    await next.type('\x15addauth unknown x\r', /has ended the session/)
    expect(await next.closed).to.deep.equal([69, null])
  })

  const setups = {
    'bash --norc +o history': 'source <(vivarium completion bash)',
    'zsh -f': 'autoload compinit; compinit -uD; source <(vivarium completion zsh)',
    'fish --no-config --private': 'vivarium completion fish | source',
  }
  for (const [shell, setup] of Object.entries(setups))
    it(`completes a command, a flag and an awkward znode in ${shell.split(' ')[0]}`, async function () {
      const { type } = terminal(this, shell)
      await type(`${setup}; printf 'is %s\\n' ready\n`, /is ready/)
      await type('vivarium ge\t--js\t/names/a:\t\n', /"value":"found it"/)
    })
})
