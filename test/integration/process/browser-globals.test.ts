/** The CommonJS copy among the globals of Jest's jsdom. The suite `frameworks` runs Jest itself. Needs a build. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const JSDOM = `
  for (const name of ['setImmediate', 'clearImmediate', 'TextEncoder', 'TextDecoder', 'structuredClone'])
    delete globalThis[name]
  globalThis.document = {}
  globalThis.Uint8Array = require('node:vm').runInNewContext('Uint8Array')
  const { raw, start } = require(${JSON.stringify(join(root, 'dist/commonjs/lib/index.js'))})`

async function printedBy(program: string): Promise<string> {
  const args = ['-e', `${JSDOM}\n;(async () => {${program}})()`]
  return (await promisify(execFile)(process.execPath, args, { cwd: testFolder() })).stdout
}

describe('the globals of a browser', function () {
  this.timeout(60_000)

  it('let a peer write, read and close, with the bytes of both realms', async () => {
    const printed = await printedBy(`
      const zk = await start({ env: { VIVARIUM_DATA_DIR: 'data' } })
      await zk.create('/a', { n: 1 })
      for (const bytes of [Buffer.of(1), Uint8Array.of(1)]) await zk.withCodec(raw).set('/', bytes)
      console.log((await zk.get('/a')).value.n)
      await zk.close()`)
    expect(printed).to.equal('1\n')
  })

  it('are refused with the cause if their AbortSignal is too old', async () => {
    const printed = await printedBy(`
      delete AbortSignal.any
      await start({ env: {} }).catch(error => console.log(error.message))`)
    expect(printed).to.match(/^BAD_OPTIONS: .*jsdom.*@jest-environment node/)
  })
})
