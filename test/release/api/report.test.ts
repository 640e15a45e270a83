/** The public API is what the checked-in report says, and it agrees with itself. */
import { spawnSync } from 'node:child_process'
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { entryPoints, makeReport, REPORT_FILE, type Report } from './report.ts'

const NEVER_UNDEFINED = [
  // Refused at run time, because it is often an unset environment variable.
  'BackupOptions.key',
  // Fastify's own options, with Fastify's types.
  ...['logLevel', 'logSerializers', 'prefix'].map(name => `FastifyVivariumOptions.${name}`),
]

describe('the report of the public API', function () {
  this.timeout(120_000)
  let report: Report
  before(() => {
    builtFile('lib', 'index.d.ts')
    report = makeReport()
  })

  it('is current: `npm run api:report` writes it anew', () => {
    expect(report.text).to.equal(readFileSync(REPORT_FILE, 'utf8').replaceAll('\r\n', '\n'))
  })

  it('has every entry point', () => {
    const namespaces = [...report.text.matchAll(/^declare namespace (\w+)/gm)].map(([, name]) => name)
    expect(namespaces).to.have.members([...entryPoints().keys()])
  })

  it('names only types that are exported, and compiles with exactOptionalPropertyTypes', () => {
    expect(report.problems).to.deep.equal([])
  })

  it('has a doc comment for every export', () => {
    const exported = new Set(report.text.match(/(?<=^ {8})\w+(?=( as \w+)?,?$)/gm))
    const documented = new Set(report.text.match(/(?<=^\/\/ @public( @\w+)*\n(abstract )?\w+ )\w+/gm))
    expect(exported.size).to.be.above(300)
    expect([...exported].filter(name => !documented.has(name))).to.deep.equal([])
  })

  it('lets every optional option be undefined', () => {
    const strict = [...report.text.matchAll(/^interface (\w+Options)\b.*?^}/gms)].flatMap(([body, type]) =>
      [...body.matchAll(/^ {4}readonly (\w+)\?: (.*?);\n(?= {4}[\w/]|})/gms)]
        .filter(([, , value]) => !/undefined$|^unknown$|Options\['\w+'\]$/.test(value!))
        .map(([, name]) => `${type}.${name}`),
    )
    expect(strict).to.deep.equal(NEVER_UNDEFINED)
  })
})

describe('npm run api:report', function () {
  this.timeout(60_000)

  it('names the command that installs a missing API Extractor', () => {
    const copy = join(testFolder(), 'main.mts')
    copyFileSync(new URL('main.ts', import.meta.url), copy)
    const { status, stderr } = spawnSync(process.execPath, [copy], {
      cwd: root,
      encoding: 'utf8',
    })
    expect(stderr).to.include('.ci/install tools').and.not.include('    at ')
    expect(status).to.equal(2)
  })
})
