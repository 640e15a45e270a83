/** `vivarium lock` in an image without a shell. Its program inherits the test's pipes, so `ended` waits for it too. */
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { Workplace } from './servers.ts'
import { shellCannotBeHidden, WITHOUT_SHELL } from './without-shell.ts'

/** `timeout` leads a process group of its own. */
const PROGRAM = `process.on('SIGWINCH', () => console.log('passed on'))
const child = "console.log('holds'); setTimeout(() => {}, 90_000)"
require('node:child_process').spawn('timeout', ['90', process.execPath, '-e', child], { stdio: 'inherit' })`

describe('vivarium lock without a shell', function () {
  this.timeout(30_000)
  const place = new Workplace()

  before(function () {
    const reason = shellCannotBeHidden()
    if (reason === undefined) return
    console.log(`      skipped: ${reason}`)
    this.skip()
  })

  for (const flags of [[], ['--foreground']])
    it(`kills the program and its children when it is killed itself ${flags}`, async () => {
      const [program, ...words] = [...WITHOUT_SHELL, process.execPath, builtFile('lib', 'cli', 'main.js')]
      words.push(
        'lock',
        `/lock${flags.length}`,
        '--server',
        place.server,
        ...flags,
        '--',
        process.execPath,
        '-e',
        PROGRAM,
      )
      const holder = new RunningProgram(program, words, { cwd: place.folder })
      place.atEnd(() => holder.kill())
      await holder.line(/^holds/)
      holder.signal('SIGWINCH')
      // The signal is passed on only after the guard has learnt of the program.
      await holder.line(/^passed on/)
      expect(holder.lines).to.eql(['holds', 'passed on'])
      holder.signal('SIGKILL')
      expect((await holder.ended).signal).to.equal('SIGKILL')
    })
})
