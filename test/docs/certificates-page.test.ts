/**
 * The commands of docs/operating/security.md make certificates with which peers accept each other. Needs sh and
 * openssl.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import type { Transport } from '../../lib/platform/transport/transport.ts'
import { tcp } from '../../transports/tcp/index.ts'
import { root } from '../support/built.ts'
import { testFolder } from '../support/temporary-folders.ts'

describe('the certificates of docs/operating/security.md', function () {
  this.timeout(60_000)
  const folder = testFolder()
  const transports: Transport[] = []
  after(() => Promise.all(transports.map(transport => transport.close())))

  it('connect two members', async function () {
    if (spawnSync('openssl', ['version']).status !== 0) {
      console.log('      skipped: there is no openssl')
      return this.skip()
    }
    const page = readFileSync(join(root, 'docs/operating/security.md'), 'utf8')
    const commands = /```sh\n([^`]*openssl req[^`]*)```/.exec(page)![1]!
    expect(commands).to.include('shop-%s')
    execFileSync('sh', ['-ec', commands.replace('shop-%s', 'localhost')], { cwd: folder, stdio: 'pipe' })
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
    const [one, two] = [1, 2].map(id => {
      const tls = { key: read(`peer-${id}.key`), cert: read(`peer-${id}.crt`), ca: read('ca.crt') }
      const transport = tcp({ port: 0, host: 'localhost', tls })
      transports.push(transport)
      return transport
    })
    await one!.listen(connection => connection.start({ frame() {}, closed() {}, drained() {} }))
    const connection = await two!.dial(one!.address, { signal: AbortSignal.timeout(20_000) })
    connection.start({ frame() {}, closed() {}, drained() {} })
    expect(connection.identity).to.deep.equal(['localhost'])
  })
})
