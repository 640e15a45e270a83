import { spawnSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'

function reject(before: string, after = '') {
  const program = `
    import * as errors from '${pathToFileURL(builtFile('modules/lib/recipes/work/uncaught-errors.js'))}'
    const stop = () => console.log(hadError())
    errors.watchUncaughtErrors()
    ${before}
    const hadError = errors.noteUncaughtErrors()
    ${after}
    Promise.reject(new Error('a bug'))`
  return spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
}

describe("an unhandled rejection beside a queue's worker", () => {
  const listen = "process.once('unhandledRejection', stop)"

  it('is counted before the application stops for it', () => {
    expect(reject(listen)).to.include({ status: 0, stdout: 'true\n' })
  })

  it('ends a process that has no listener, or has removed it', () => {
    for (const { status, stderr } of [reject(''), reject(listen, "process.off('unhandledRejection', stop)")]) {
      expect(status).to.equal(1)
      expect(stderr).to.include('Error: a bug')
    }
  })
})
