import { expect } from 'chai'
import { healthCodes } from '../../lib/model/health-causes.ts'
import { textOf } from './page-list.ts'

describe('docs/troubleshooting.md', () => {
  it('has the codes of health() as its sections, each with a quoted line', () => {
    const sections = textOf('docs/troubleshooting.md').split(/^### /m).slice(1)
    expect(sections.map(text => text.split('\n', 1)[0])).to.have.members([...healthCodes])
    expect(sections.filter(text => !/^```log\n[^`]+\n```$/m.test(text))).to.deep.equal([])
  })
})
