/**
 * The service of docs/guide/getting-started.md works as the page says. A change at one process reaches all, and two of
 * three continue without the third.
 */
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../support/built.js'
import { programsOf } from './markdown.js'
import { exactly, type PageMembers, startMembers } from './page-members.js'

describe('the service of docs/guide/getting-started.md', function () {
  this.timeout(60_000)
  const folder = join(root, 'dist', 'service')
  let service: PageMembers

  const ask = async (shownPort: number, options?: RequestInit) => {
    const response = await fetch(`http://127.0.0.1:${service.port(shownPort)}/`, options)
    return `${response.status} ${await response.text()}`
  }

  before(async () => {
    builtFile('lib', 'index.js')
    mkdirSync(folder, { recursive: true })
    const page = readFileSync(join(root, 'docs/guide/getting-started.md'), 'utf8')
    const program = programsOf(page).find(({ marks }) => marks.get('name') === 'service')
    service = await startMembers(folder, program!.text, 3)
  })
  after(async () => {
    await Promise.all(service.members.map(member => member.kill()))
    rmSync(folder, { recursive: true, force: true })
  })

  it('notifies every process of a change, refuses invalid JSON, and continues without one of three', async () => {
    const everyone = (line: string) => Promise.all(service.members.map(member => member.line(exactly(line))))
    await everyone("configuration: { text: 'hello' }")
    const change = await ask(2891, { method: 'PATCH', body: '{ "text": "good morning" }' })
    expect(change).to.equal('200 {"text":"good morning"}')
    await everyone("configuration: { text: 'good morning' }")
    expect(await ask(2893)).to.equal('200 good morning from 3')
    expect(await ask(2893, { method: 'PATCH', body: '{ text' })).to.match(/^400 /)

    service.members[0]!.signal('SIGTERM')
    expect(await service.members[0]!.ended).to.deep.equal({ code: 0, signal: null })
    expect(await ask(2892, { method: 'PATCH', body: '{ "text": "bye" }' })).to.equal('200 {"text":"bye"}')
  })
})
