import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect } from 'chai'
import { sourcesIn } from '../architecture/source-files.ts'
import { root } from '../support/built.ts'
import { anchorsOf, linksOf } from './markdown.ts'
import { contributorPages, docs, isShipped, pages, textOf } from './page-list.ts'
import { rowsUnder } from './tables.ts'

/** Released messages and alert rules name these sections, and the codes of `health()`. Users have copied the rules. */
const NAMED_BY_RELEASES = [
  'docs/troubleshooting.md#the-peer-does-not-serve',
  'docs/troubleshooting.md#by-symptom',
  'docs/troubleshooting.md#queues-and-schedules',
  'docs/guide/other-libraries.md#fences-in-java-and-python',
  'docs/operating/backup.md#a-lost-majority',
  'docs/operating/store.md#moving-or-copying-a-store',
  'docs/operating/backup.md#a-lost-index',
  'docs/operating/backup.md#damage',
  'docs/reference/systems.md',
]

/** The links of a page to files, as `PATH` or `PATH#ANCHOR` from the root of the repository. */
function targetsOf(page: string): string[] {
  return linksOf(textOf(page))
    .filter(link => !link.includes('://'))
    .map(link => (link.startsWith('#') ? page + link : posix.join(posix.dirname(page), link)))
}

const fileOf = (target: string): string => target.split('#')[0]!

function isBroken(target: string): boolean {
  const [file = '', anchor] = target.split('#')
  return !existsSync(join(root, file)) || (anchor !== undefined && !anchorsOf(textOf(file)).has(anchor))
}

describe('links', () => {
  for (const page of [...pages, ...contributorPages]) {
    it(`of ${page} lead to files and headings that exist`, () => {
      expect(targetsOf(page).filter(isBroken)).to.deep.equal([])
    })

    if (isShipped(page))
      it(`of ${page} stay inside the package`, () => {
        expect(targetsOf(page).filter(target => !isShipped(fileOf(target)))).to.deep.equal([])
      })
  }

  it('of the two indexes lead to every page of docs/', () => {
    const indexes = ['docs/README.md', 'docs/internals/README.md']
    const linked = new Set([...indexes, ...indexes.flatMap(targetsOf).map(fileOf)])
    expect(docs.filter(page => !linked.has(page))).to.deep.equal([])
  })

  it('in messages, comments, alert rules and the dashboard lead to pages and headings that exist', () => {
    const monitoring = ['alerts.yml', 'dashboard.json'].map(name => textOf(`docs/monitoring/${name}`))
    const named = [...sourcesIn('lib', 'transports', 'examples').values(), ...monitoring].flatMap(
      text => text.match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [],
    )
    expect(named).to.include('docs/troubleshooting.md#no-quorum')
    expect(named.filter(isBroken)).to.deep.equal([])
  })

  it('in the alert rules and messages of earlier releases still lead to their headings', () => {
    expect(NAMED_BY_RELEASES.filter(isBroken)).to.deep.equal([])
  })
})

describe('docs/reference/api.md', () => {
  it('has every entry point of the package', () => {
    const exported = Object.keys(JSON.parse(textOf('package.json')).exports).filter(path => path !== './package.json')
    const listed = rowsUnder('docs/reference/api.md', '# API').map(([name]) => name)
    expect(listed).to.have.members(exported.map(path => `\`${posix.join('vivarium', path)}\``))
  })
})
