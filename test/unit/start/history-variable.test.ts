import { expect } from 'chai'
import { historyOf } from '../../../lib/start/history-variable.ts'
import { Variables } from '../../../lib/start/variables.ts'

describe('VIVARIUM_HISTORY_PATHS', () => {
  function read(text: string) {
    const warnings: string[] = []
    const variables = new Variables({ VIVARIUM_HISTORY_PATHS: text })
    const paths = historyOf(variables, undefined, { warn: message => void warnings.push(message) })?.paths
    return { paths, warnings }
  }

  for (const text of [
    '/a/*',
    '/a/**',
    '/a /b',
    '/a;/b',
    '/a:/b',
    '/a|/b',
    '/a # undo',
    '/a，/b',
    '/a"',
    '/a/...',
    '/a=7d',
  ])
    it(`takes ${text} as one path, and warns`, () => {
      const { paths, warnings } = read(`/flags,${text}`)
      expect(paths).to.deep.equal(['/flags', text])
      expect(warnings.join()).to.include(`VIVARIUM_HISTORY_PATHS has ${JSON.stringify(text)}`)
    })

  it('does not warn of usual paths', () => {
    expect(read('/, /flags.yaml, /größe/a_b-1/,/shop:eu,/@team/app').warnings).to.deep.equal([])
  })
})
