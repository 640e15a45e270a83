/** The fragments on the pages about web frameworks come from the examples that `npm run suite -- frameworks` runs. */
import { expect } from 'chai'
import { programsOf } from '../markdown.js'
import { textOf } from '../page-list.js'

const FILES = [
  'fastify/server.ts',
  'express/server.js',
  'nextjs/next.config.js',
  'nextjs/instrumentation.js',
  'nextjs/app/readyz/route.js',
]

describe('the pages about web frameworks', () => {
  it('show only fragments that an example has', () => {
    const sources = FILES.map(file => textOf(`examples/${file}`))
    const fragments = ['web-frameworks', 'fastify']
      .flatMap(page => programsOf(textOf(`docs/guide/${page}.md`)))
      .filter(({ marks }) => marks.has('shape'))
    const isInExample = (text: string) =>
      sources.some(source => text.split('\n\n').every(part => source.includes(part)))
    expect(fragments).not.to.deep.equal([])
    expect(fragments.map(({ text }) => text).filter(text => !isInExample(text))).to.deep.equal([])
  })
})
