import { expect } from 'chai'
import { type Git, lastLanding } from '../../../benchmarks/last-landing.ts'

const HOUR = 3600

/** A clone with these commits, the newest first, each with its time in seconds and whether `lib` has changed since. */
function clone(commits: readonly (readonly [string, number, boolean])[], fork?: string): Git {
  return (command, ...rest) => {
    const named = commits.find(([name]) => rest.some(each => each === name || each === `${name}^{commit}`))
    if (command === 'log') return `${commits.map(([name, seconds]) => `${name} ${seconds}`).join('\n')}\n`
    if (command === 'diff') return named![2] ? 'lib/peer.ts\n' : ''
    if (command === 'merge-base' && fork !== undefined) return `${fork}\n`
    if (command === 'rev-parse' && rest[0] === 'HEAD') return `${commits[0]![0]}\n`
    if (command === 'rev-parse' && named !== undefined) return `${named[0]}\n`
    throw new Error(`git ${command} fails`)
  }
}

const commits = [
  ['docs', 9 * HOUR, false],
  ['code2', 5 * HOUR + 60, false],
  ['code1', 5 * HOUR, true],
  ['former', 2 * HOUR, true],
  ['first', 0, true],
] as const

describe('the commit that the guard compares with', () => {
  const found = (git: Git, named = '') => lastLanding(git, ['lib'], { VIVARIUM_GUARD_AGAINST: named })?.commit

  it('is the one before the last run of commits that changed the sources', () => {
    expect(found(clone(commits))).to.equal('former')
    expect(found(clone(commits, 'docs'))).to.equal('former')
  })

  it('is where a branch left the main branch', () => {
    expect(found(clone(commits, 'code1'))).to.equal('code1')
  })

  it('is the one that CI names, unless the branch is new', () => {
    expect(found(clone(commits, 'code1'), 'first')).to.equal('first')
    expect(found(clone(commits, 'code1'), '0'.repeat(40))).to.equal('code1')
    expect(() => found(clone(commits), 'other')).to.throw('this clone has no commit other')
  })

  it('is none in a clone without its history', () => {
    expect(found(clone(commits.slice(0, 1)))).to.equal(undefined)
  })
})
