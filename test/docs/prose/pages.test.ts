/** Rules for the text of the pages. `npm run lint` checks them. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { silenceReasons } from '../../../lib/model/health-causes.ts'
import { sourcesIn } from '../../architecture/source-files.ts'
import { root } from '../../support/built.ts'
import { filesNamedIn, proseOf } from '../markdown.ts'
import { pages, textOf } from '../page-list.ts'

/** Prose must name the peer, client or caller. */
const VAGUE = /\b(nobody|somebody|whoever|everybody)\b/i
const isThere = (name: string) => ['', 'lib', 'test'].some(folder => existsSync(join(root, folder, name)))

for (const page of [...pages, 'CONTRIBUTING.md', 'lib/README.md', 'test/README.md']) {
  describe(page, () => {
    const text = textOf(page)

    it('names files that exist', () => {
      expect(filesNamedIn(text).filter(name => !name.includes('NAME') && !isThere(name))).to.deep.equal([])
    })

    it('names its subjects', () => {
      expect(proseOf(text).filter(line => VAGUE.test(line))).to.deep.equal([])
    })
  })
}

describe('the map in lib/README.md', () => {
  const named = [...textOf('lib/README.md').matchAll(/`([\w/-]+\/)`/g)].map(found => found[1]!)

  it('has every folder of lib/', () => {
    const folders = readdirSync(join(root, 'lib'), { withFileTypes: true }).filter(entry => entry.isDirectory())
    expect(named).to.include.members(folders.map(({ name }) => `${name}/`))
  })

  it('names only folders that exist', () => {
    const paths = [...sourcesIn('lib', 'transports', 'test').keys()]
    expect(named.filter(folder => !paths.some(path => `/${path}`.includes(`/${folder}`)))).to.deep.equal([])
  })
})

describe('docs/troubleshooting.md', () => {
  it('quotes each line of the log as one file of the product has it', () => {
    const blocks = [...textOf('docs/troubleshooting.md').matchAll(/^```log\n([^`]+)\n```$/gm)]
    const quoted = blocks.flatMap(([, all]) => all!.split('\n'))
    const withoutComments = [...sourcesIn('lib', 'transports')]
      // The advice in health-causes.ts repeats words of the log. Only its `silenceReasons` are logged.
      .map(([path, source]) => (path.endsWith('health-causes.ts') ? Object.values(silenceReasons).join('\n') : source))
      .map(source => source.replace(/^ *(\/\/|\/?\*).*$/gm, ''))
    const isLogged = (line: string) => withoutComments.some(text => line.split('…').every(part => text.includes(part)))
    expect(quoted).to.not.deep.equal([])
    expect(quoted.filter(line => !isLogged(line))).to.deep.equal([])
  })
})
