import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { root } from '../support/built.ts'

const read = (file: string) => readFileSync(join(root, file), 'utf8')
const namesIn = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name!)

describe('npm scripts and suites', () => {
  const scripts = Object.keys(JSON.parse(read('package.json')).scripts)
  const suites = namesIn(read('.ci/suite'), /^suite (\S+)/gm)

  for (const file of ['.ci/run', '.ci/stages', 'CONTRIBUTING.md', 'test/README.md'])
    it(`exist where ${file} names them`, () => {
      expect(scripts).to.include.members(namesIn(read(file), /npm run ([a-z][\w:-]*)/g))
      expect(suites).to.include.members(namesIn(read(file), /npm run suite -- ([a-z][\w-]*)/g))
    })

  it('give each stage of the gate to one job of the workflow', () => {
    const [gate] = /^gate_stages\(\) \{$[\s\S]*?^\}$/m.exec(read('.ci/stages'))!
    const inJobs = namesIn(read('.github/workflows/ci.yml'), /stages: (.*)/g).flatMap(names => names.split(' '))
    expect(inJobs).to.include('test')
    expect(inJobs).to.have.members(namesIn(gate, /^ {2}"\$1" \w+ (\w+)/gm))
  })

  it('give each stage a name of its own, and a limit of an hour at most', () => {
    const stages = namesIn(read('.ci/stages'), /^ +"\$1" \w+ (.*)/gm).map(stage => stage.split(' '))
    expect(new Set(stages.map(([name]) => name)).size).to.equal(stages.length)
    for (const [name, minutes] of stages) expect(Number(minutes), name).to.be.within(1, 60)
  })

  it('run the gate on the Node.js that the package asks for', () => {
    const [, line] = /^>=(\d+)$/.exec(JSON.parse(read('package.json')).engines.node)!
    expect(read('.github/workflows/ci.yml')).to.include(`image: node:${line}-`)
  })
})
