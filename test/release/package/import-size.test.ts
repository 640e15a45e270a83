/** The cost of importing the package, counted in modules, because time depends on the machine. Needs a build. */
import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { builtFile } from '../../support/built.js'

const run = promisify(execFile)
const dataUrl = (source: string) => `data:text/javascript,${encodeURIComponent(source)}`

/** Reports each module that `import` loads. Modules that `require` loads are in the cache of node:module. */
const hooks = `
import { writeSync } from 'node:fs'
export async function load(url, context, next) {
  if (url.startsWith('file:')) writeSync(1, url + '\\n')
  return next(url, context)
}`
const register = `import { register } from 'node:module'; register(${JSON.stringify(dataUrl(hooks))})`

/** The files that a program has loaded when it ends, without the program itself. */
async function filesLoadedBy(program: string): Promise<string[]> {
  const source = `
    import Module from 'node:module'
    const vivarium = await import(${JSON.stringify(pathToFileURL(builtFile('lib', 'index.js')).href)})
    ${program}
    for (const file of Object.keys(Module._cache)) console.log(file)`
  const { stdout } = await run(process.execPath, ['--import', dataUrl(register), '--input-type=module', '-e', source])
  return [...new Set(stdout.trim().split('\n'))]
}

/** The function `connect` alone. Its first call loads the wire protocol. */
const isConnect = (file: string) => file.endsWith('/lib/zookeeper/client/connect.js')

const openInMemory = "await (await vivarium.Peer.open({ id: 1, dataDir: ':memory:' })).close()"

describe('importing the package', () => {
  it('loads few modules: neither the peer nor the client, LevelDB or RxJS', async () => {
    const files = await filesLoadedBy('')
    expect(
      files.filter(
        file => /node_modules.(rxjs|level|classic-level)\b|lib.(core|storage|jute)\b/.test(file) && !isConnect(file),
      ),
    ).to.deep.equal([])
    expect(files.length, files.join('\n')).to.be.within(10, 36)
  })

  it('loads no peer, LevelDB, wire protocol or cron with the recipes', async () => {
    const files = await filesLoadedBy(
      `await import(${JSON.stringify(pathToFileURL(builtFile('lib', 'recipes', 'index.js')).href)})`,
    )
    expect(files.some(file => file.includes('/lib/recipes/index.js'))).to.equal(true)
    expect(
      files.filter(
        file => /node_modules.(level|classic-level|croner)\b|lib.(core|storage|jute)\b/.test(file) && !isConnect(file),
      ),
    ).to.deep.equal([])
  })

  it('loads with the first peer what its options need', async () => {
    const files = await filesLoadedBy(openInMemory)
    expect(files.some(file => /node_modules.rxjs\b/.test(file))).to.equal(true)
    expect(
      files.filter(
        file => /node_modules.(level|classic-level)\b|storage.level|lib.jute/.test(file) && !isConnect(file),
      ),
    ).to.deep.equal([])
  })

  it('has classes that know their objects all the same', async () => {
    const { Client, Peer } = await import('vivarium')
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client()
    expect([peer instanceof Peer, zk instanceof Client, zk instanceof Peer, peer instanceof Client]).to.deep.equal([
      true,
      true,
      false,
      false,
    ])
  })
})
