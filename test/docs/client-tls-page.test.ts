/** docs/operating/client-security.md: its commands make certificates that its program and its zoo.cfg work with. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { connect } from '../../lib/index.ts'
import { builtFile, root } from '../support/built.ts'
import { RunningProgram } from '../support/running-program.ts'
import { testFolder } from '../support/temporary-folders.ts'

const page = readFileSync(join(root, 'docs/operating/client-security.md'), 'utf8')
const blocks = (language: string) =>
  page
    .split(`\`\`\`${language}\n`)
    .slice(1)
    .map(rest => rest.split('```')[0]!)

describe('docs/operating/client-security.md, with its certificates', function () {
  this.timeout(120_000)
  let cwd = ''
  before(function () {
    if (spawnSync('openssl', ['version']).status !== 0) {
      console.log('      skipped: openssl is not installed')
      this.skip()
    }
    builtFile('lib', 'index.js')
    // Inside the package, so that 'vivarium' resolves.
    cwd = testFolder(join(root, 'dist', 'client-tls-'))
    execFileSync('sh', ['-ec', blocks('sh')[0]!], { cwd, stdio: 'pipe' })
  })

  it('has a program that prints what its comment says', () => {
    const input = blocks('js')[0]!
    const output = execFileSync(process.execPath, ['--input-type=module'], { cwd, input, timeout: 100_000 })
    expect(input).to.include(`// ${output}`)
    expect(String(output)).to.include('x509')
  })

  it('has a zoo.cfg and a JAAS file that vivarium serve runs', async () => {
    const [cfg, jaas] = blocks('properties')
    const more = 'dataDir=:memory:\nsecureClientPortAddress=127.0.0.1\njava.security.auth.login.config=jaas.conf'
    writeFileSync(join(cwd, 'zoo.cfg'), cfg!.replace('2281', '0') + more)
    writeFileSync(join(cwd, 'jaas.conf'), `\ufeff${jaas}`)
    writeFileSync(join(cwd, 'password.txt'), '\ufeffchangeit\r\n')
    const exporting = 'pkcs12 -export -inkey server.key -in server.crt -out server.p12 -passout pass:changeit'
    execFileSync('openssl', exporting.split(' '), { cwd })
    const server = new RunningProgram(process.execPath, [builtFile('lib', 'cli', 'main.js'), 'serve', 'zoo.cfg'], {
      cwd,
    })
    try {
      await server.line(/TLS clients at/)
      const address = /TLS clients at ([\d.:]+)/.exec(server.lines.join())![1]!
      const file = (name: string) => readFileSync(join(cwd, name))
      const tls = { key: file('billing.key'), cert: file('billing.crt'), ca: file('ca.crt') }
      await using zk = await connect(address, { tls, sasl: { username: 'billing', password: 'secret' } })
      expect((await zk.whoAmI()).map(({ user }) => user)).to.deep.equal(['127.0.0.1', 'CN=billing,O=Shop', 'billing'])
    } finally {
      await server.kill()
    }
  })
})
