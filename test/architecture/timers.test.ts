/** Code that runs in the application's thread takes its timers from platform/timers.ts, so fake timers do not stop it. */
import { expect } from 'chai'
import { sourcesIn } from './source-files.ts'
import { maskCommentsAndStrings } from './source-text.ts'

const ELSEWHERE = /^lib\/(cli\/|monitoring\/admin\/page\/)/
const TIMER = /(?<![.\w$])(?:(?:set|clear)(?:Timeout|Interval|Immediate)|queueMicrotask|process\.nextTick)(?=\()/g

describe('the timers of the library', () => {
  it('are not the global ones', () => {
    const sources = [...sourcesIn('lib', 'transports')].filter(([path]) => !ELSEWHERE.test(path))
    const global = sources.flatMap(([path, source]) => {
      const imported = /import \{([^}]*)\} from '[^']*\/timers\.ts'/.exec(source)?.[1] ?? ''
      const used = maskCommentsAndStrings(source).match(TIMER) ?? []
      return used.filter(name => !imported.includes(name)).map(name => `${path}: ${name}`)
    })
    expect(global).to.deep.equal([])
  })
})
