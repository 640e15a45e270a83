/** Another release is installed under a running process. Needs a build. */
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { RELEASE } from '../../../lib/model/release.ts'
import { builtFile, root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const dataUrl = (source: string) => `data:text/javascript,${encodeURIComponent(source)}`
/** Each chunk prints its URL when it has run. */
const HOOKS = `
export async function load(url, context, next) {
  const loaded = await next(url, context)
  return /chunks.*\\.js$/.test(url) ? { ...loaded, source: loaded.source + ';console.log(import.meta.url)' } : loaded
}`
const PRINTS_LOADS = dataUrl(`import { register } from 'node:module'; register(${JSON.stringify(dataUrl(HOOKS))})`)

describe('an install under a running process', function () {
  this.timeout(60_000)
  const programs: RunningProgram[] = []
  let folder: string
  let installed: string
  let store: string
  beforeEach(() => {
    folder = testFolder()
    installed = join(folder, 'app/node_modules/vivarium')
    store = pathToFileURL(join(folder, 'store')).href
    for (const path of ['dist/lib', 'dist/transports', 'package.json'])
      cpSync(join(root, path), join(installed, path), { recursive: true })
    cpSync(new URL('new-install.mjs', import.meta.url), join(folder, 'app/service.mjs'))
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  })
  afterEach(() => Promise.all(programs.splice(0).map(program => program.kill())))

  function run(variables: NodeJS.ProcessEnv, ...args: string[]) {
    const env = { VIVARIUM_SECRET: 'the secret of this test', VIVARIUM_ADDRESS: '127.0.0.1', ...variables }
    const program = new RunningProgram(process.execPath, args, { cwd: join(folder, 'app'), env, input: true })
    programs.push(program)
    return {
      loaded: (chunk: string) => program.line(new RegExp(`chunks/${chunk}.js$`)),
      async ask(command: string): Promise<string> {
        program.type(command)
        return (await program.line(new RegExp(`^${command}: (.*)`), program.lines.length))[1]!
      },
    }
  }

  /** A release that has none of the running one's files. */
  function installAnother(): void {
    const manifest = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'))
    writeFileSync(join(installed, 'package.json'), JSON.stringify({ ...manifest, version: '99.0.0' }))
    rmSync(join(installed, 'dist/lib/chunks'), { recursive: true })
    cpSync(builtFile('lib/chunks/requires.cjs'), join(installed, 'dist/lib/chunks/rxjs-parts.cjs'))
  }

  /** This one runs the checkout, whose files stay. */
  const ANOTHER_PROGRAM = join(root, 'test/components/platform/new-install.mjs')

  it('does not keep a member from serving its first client', async () => {
    const member = run({ VIVARIUM_STORE: store, VIVARIUM_THREAD: '0' }, '--import', PRINTS_LOADS, 'service.mjs')
    await member.ask('create')
    await member.loaded('client-port')
    installAnother()
    expect(await run({ VIVARIUM_CONNECT: store, VIVARIUM_ADDRESS: undefined }, ANOTHER_PROGRAM).ask('read')).to.equal(
      '7',
    )
    expect(await member.ask('health')).to.equal('[true]')
  })

  it('does not keep a service from serving its first script', async () => {
    const env = { VIVARIUM_DATA_DIR: join(folder, 'data'), VIVARIUM_SECRET: undefined, VIVARIUM_ADDRESS: undefined }
    const service = run(env, '--import', PRINTS_LOADS, 'service.mjs')
    await service.ask('create')
    await service.loaded('script')
    installAnother()
    expect(await run(env, ANOTHER_PROGRAM).ask('read')).to.equal('7')
  })

  it('names the cause of each other load that fails, in both threads of a member and in a client', async () => {
    const member = run({ VIVARIUM_STORE: store }, 'service.mjs')
    await member.ask('create')
    const client = run({ VIVARIUM_CONNECT: store, VIVARIUM_ADDRESS: undefined }, 'service.mjs')
    await client.ask('read')
    installAnother()
    const cause = `this process runs release ${RELEASE}, and 99.0.0 is installed in its place. Restart the process`
    const ofSettings = `vivarium cannot load lib/client/settings/open-settings.js: ${cause}`
    for (const { ask } of [member, client]) {
      expect([await ask('stream'), await ask('health')]).to.eql(['7', '[true]'])
      expect(await ask('settings')).to.equal(ofSettings)
      expect(JSON.parse(await ask('health'))).to.eql([true, ofSettings])
    }
    expect(await member.ask('metrics')).to.equal('done')
    const ofThread = `vivarium cannot load lib/host/inspection/index.js: ${cause}`
    expect(JSON.parse(await member.ask('health'))).to.eql([true, ofThread, ofSettings])
  })
})
