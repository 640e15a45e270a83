import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { PAGE, pageOfStories } from './page.ts'

describe('the transcripts @recorded', () => {
  it('match the messages of peers; after an intended change, npm run transcripts writes them again', () => {
    expect(readFileSync(PAGE, 'utf8')).to.equal(pageOfStories())
  })
})
