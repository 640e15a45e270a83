/** Rules for the comments of the product. `npm run lint` checks them. */
import { expect } from 'chai'
import { sourcesIn } from '../../architecture/source-files.js'

const COLUMNS_MAX = 120

/** Words that engineers of ZooKeeper or Raft do not use, each with what they say. */
const PRIVATE_WORDS: readonly (readonly [RegExp, string])[] = [
  [/\b(whoever|nobody|somebody|everybody)\b/i, 'the peer, client or caller, by name'],
  [/\bunder way\b/i, 'in flight'],
  [/\bin step\b(?! \d)/i, 'caught up'],
  [/\bst(ood|ands?) still\b/i, 'stalled'],
  [/\bstations?\b/i, 'stage'],
  [/\bnewcomers?\b/i, 'joining peer'],
  [/\bfounders?\b/i, 'initial voter'],
  [/\belectorates?\b/i, 'voter set'],
  [/\bgoodbyes?\b/i, 'graceful leave'],
  [/\brosters?\b/i, 'membership view'],
  [/\bstrangers?\b/i, 'unidentified peer'],
  [/\bpatience\b/i, 'timeout'],
  [/\bmend(s|ed)?\b/i, 'fix'],
  [/\bplanted\b/i, 'mutant'],
  [/\b(Before|After): /, 'nothing: the imports show the neighbours'],
]

/** A name in backticks may be a field on disk or on the wire, which keeps its name. */
function adviceFor(comment: string): string[] {
  const prose = comment.replaceAll(/`[^`]*`/g, '')
  return PRIVATE_WORDS.filter(([word]) => word.test(prose)).map(([word, term]) => `${word.exec(prose)![0]} → ${term}`)
}

describe('comments', () => {
  const comments = [...sourcesIn('lib', 'transports')].flatMap(([path, source]) =>
    source
      .split('\n')
      .map((text, index) => ({ text, at: `${path}:${index + 1}` }))
      .filter(({ text }) => /^ *(\/\/|\/?\*)/.test(text)),
  )

  it(`have at most ${COLUMNS_MAX} columns`, () => {
    expect(comments.filter(({ text }) => [...text].length > COLUMNS_MAX).map(({ at }) => at)).to.deep.equal([])
  })

  it("use the field's terms", () => {
    expect(comments.flatMap(({ text, at }) => adviceFor(text).map(advice => `${at}: ${advice}`))).to.deep.equal([])
    expect(adviceFor('// The `initialVoters` have a write under way.')).to.deep.equal(['under way → in flight'])
  })
})
