/** What bundlers and file tracers rely on, without the tools of `npm run suite -- bundlers`. Needs a build. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, posix } from 'node:path'
import { expect } from 'chai'
import { type BuildOptions, build } from 'esbuild'
import { builtFile, root } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import type { Failures } from '../bundlers/application.ts'
import { run, writeApplication } from '../bundlers/project.ts'

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

describe('a bundle of the package', function () {
  this.timeout(120_000)
  const folder = testFolder()

  /** Links the checkout and its rxjs into a folder. */
  function install(place: string): void {
    mkdirSync(join(folder, place, 'node_modules'), { recursive: true })
    symlinkSync(root, join(folder, place, 'node_modules', 'vivarium'), 'junction')
    symlinkSync(join(root, 'node_modules', 'rxjs'), join(folder, place, 'node_modules', 'rxjs'), 'junction')
  }

  async function bundle(outfile: string, more: BuildOptions = {}): Promise<string[]> {
    const { metafile } = await build({
      entryPoints: [join(folder, 'project', 'app.mjs')],
      outfile: join(folder, outfile),
      bundle: true,
      platform: 'node',
      format: 'esm',
      logLevel: 'error',
      // The checkout's tsconfig.json maps the package to its sources.
      tsconfigRaw: {},
      ...more,
      metafile: true,
    })
    return Object.keys(metafile.inputs)
  }

  const failuresOf = async (file: string): Promise<Failures> => JSON.parse(await run(folder, [process.execPath, file]))

  before(() => {
    install('project')
    writeApplication(join(folder, 'project'))
  })

  it('finds the installed package where it runs, though import.meta.url is a path of the build', async () => {
    install('deployed')
    const url = 'file:///build/node_modules/vivarium/dist/lib/platform/installed-package.js'
    await bundle('deployed/app.mjs', { define: { 'import.meta.url': JSON.stringify(url) } })
    expect(await failuresOf('deployed/app.mjs')).to.deep.equal({})
  })

  it('says what to install or set if the package is missing', async () => {
    await bundle('alone/app.mjs')
    const failures = await failuresOf('alone/app.mjs')
    expect(failures).to.have.all.keys('disk', 'thread', 'member', 'page', 'yaml')
    expect(failures.disk).to.match(/^STORAGE_FAILED: /)
    expect(failures.thread).to.match(/^BAD_OPTIONS: /)
    expect(failures.member).to.match(/^it works in the main thread: /)
    expect(failures.page).to.include('NO_SCRIPT').and.not.include(folder)
    for (const message of Object.values(failures))
      expect(message).to.include('node_modules folder').and.include("serverExternalPackages: ['vivarium']")
  })

  it('starts no thread from another version of the package', async () => {
    const installed = join(folder, 'other', 'node_modules', 'vivarium')
    mkdirSync(installed, { recursive: true })
    symlinkSync(builtFile(), join(installed, 'dist'), 'junction')
    writeFileSync(join(installed, 'package.json'), JSON.stringify({ ...manifest, version: '0.1.0' }))
    await bundle('other/app.mjs')
    const { thread, member } = await failuresOf('other/app.mjs')
    expect(thread).to.match(/^BAD_OPTIONS: .*the installed package is 0\.1\.0/)
    expect(member).to.match(/^it works in the main thread: .*the installed package is 0\.1\.0/)
  })

  it('leaves out the files that a tracer keeps', async () => {
    const bundled = await bundle('bundled.mjs', { write: false })
    // Without the condition `module`, esbuild resolves as a tracer does.
    const traced = await bundle('traced.mjs', { write: false, conditions: [] })
    for (const file of ['classic-level/binding.js', 'lib/worker-main.js', 'admin/page/main.js']) {
      const isIn = (files: string[]) => files.some(each => each.endsWith(file))
      expect([isIn(bundled), isIn(traced)], file).to.deep.equal([false, true])
    }
  })
})

describe('the shipped code', () => {
  for (const build of ['lib', 'commonjs/lib'])
    it(`in dist/${build} has the names of the sources, one statement a line, and the path of each module`, () => {
      const code = readFileSync(builtFile(build, 'chunks', 'store.js'), 'utf8')
      expect(code).to.match(/^\s+const overdueMs = .*OVERDUE_MS.*;$/m)
      expect(code).to.match(/^\/\/ lib\/store\/hedged-store\.ts$/m)
    })
})

describe('the manifest of the package', () => {
  it('has CommonJS entry points that name their ES modules for tracers', () => {
    for (const entry of Object.values<{ require?: string; default: string }>(manifest.exports)) {
      if (entry.require === undefined) continue
      const [, named = ''] =
        /join\(__dirname, '(.*)'\)/.exec(readFileSync(builtFile('..', entry.require), 'utf8')) ?? []
      expect(`./${posix.join(posix.dirname(entry.require), named)}`).to.equal(entry.default)
    }
  })

  it('pins the classic-level whose scripts the build takes through level', () => {
    const requireOfLevel = createRequire(import.meta.resolve('level'))
    expect(requireOfLevel('classic-level/package.json').version).to.equal(manifest.dependencies['classic-level'])
  })

  it('takes rxjs by a range, and pins every other dependency', () => {
    const { rxjs, ...others } = manifest.dependencies
    expect(rxjs).to.match(/^\^7\./)
    expect(others).to.include.keys('level', 'classic-level')
    for (const version of Object.values(others)) expect(version).to.match(/^\d+\.\d+\.\d+$/)
  })
})
