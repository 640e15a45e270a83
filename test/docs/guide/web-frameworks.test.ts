/** The fragments on the page about web frameworks come from the examples that `npm run suite -- frameworks` runs. */
import { expect } from 'chai'
import { programsOf } from '../markdown.ts'
import { textOf } from '../page-list.ts'

const FILES = [
  'fastify/server.ts',
  'express/server.js',
  'nextjs/next.config.js',
  'nextjs/instrumentation.js',
  'nextjs/app/readyz/route.js',
]

describe('the page about web frameworks', () => {
  it('shows only fragments that an example has', () => {
    const sources = FILES.map(file => textOf(`examples/${file}`))
    const fragments = programsOf(textOf('docs/guide/web-frameworks.md')).filter(({ marks }) => marks.has('shape'))
    const isInExample = (text: string) =>
      sources.some(source => text.split('\n\n').every(part => source.includes(part)))
    expect(fragments).not.to.deep.equal([])
    expect(fragments.map(({ text }) => text).filter(text => !isInExample(text))).to.deep.equal([])
  })
})
