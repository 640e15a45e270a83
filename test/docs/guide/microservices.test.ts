/** Compiles the services of examples/microservices against the built package, with the type of their bus. */
import { execFile } from 'node:child_process'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'

describe('the types of examples/microservices', function () {
  this.timeout(120_000)
  // Inside the package, so that 'vivarium' resolves by its own name.
  const cwd = join(root, 'dist', 'microservices-types')
  after(() => rmSync(cwd, { recursive: true, force: true }))

  it('fit both sides of the bus, and refuse a wrong name or request', async () => {
    cpSync(join(root, 'examples/microservices'), cwd, { recursive: true })
    const gateway = readFileSync(join(cwd, 'gateway.mjs'), 'utf8')
    writeFileSync(join(cwd, 'wrong-name.mjs'), gateway.replace("request('orders'", "request('order'"))
    writeFileSync(join(cwd, 'wrong-request.mjs'), gateway.replace('Number(quantity)', 'String(quantity)'))
    const ofJavaScript = { allowJs: true, noImplicitAny: false, useUnknownInCatchVariables: false }
    const compilerOptions = { ...ofJavaScript, module: 'nodenext', types: ['node'], skipLibCheck: true, noEmit: true }
    const files = ['gateway.mjs', 'orders.mjs', 'wrong-name.mjs', 'wrong-request.mjs']
    writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }))
    const { stdout } = await promisify(execFile)(join(root, 'node_modules/.bin/tsc'), [], { cwd }).catch(error => error)
    const failed = new Set((stdout as string).match(/^[\w.-]+(?=\(\d)/gm))
    expect([...failed], stdout).to.have.members(['wrong-name.mjs', 'wrong-request.mjs'])
  })
})
