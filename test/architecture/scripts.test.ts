import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { root } from '../support/built.js'

const read = (file: string) => readFileSync(join(root, file), 'utf8')
const namesIn = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name!)

describe('npm scripts and suites', () => {
  const scripts = Object.keys(JSON.parse(read('package.json')).scripts)
  const suites = namesIn(read('.ci/suite'), /^suite (\S+)/gm)

  for (const file of ['.ci/run', 'CONTRIBUTING.md', 'test/README.md'])
    it(`exist where ${file} names them`, () => {
      expect(scripts).to.include.members(namesIn(read(file), /npm run ([a-z][\w:-]*)/g))
      expect(suites).to.include.members(namesIn(read(file), /npm run suite -- ([a-z][\w-]*)/g))
    })

  it('give each stage of the gate to one job of the workflow', () => {
    const [gate] = /^gate_stages\(\) \{$[\s\S]*?^\}$/m.exec(read('.ci/run'))!
    const inJobs = namesIn(read('.github/workflows/ci.yml'), /stages: (.*)/g).flatMap(names => names.split(' '))
    expect(inJobs).to.include('test')
    expect(inJobs).to.have.members(namesIn(gate, /^ {2}"\$1" \w+ (\w+)/gm))
  })

  it('run the everyday tests on Node.js 24 too', () => {
    expect(read('.github/workflows/ci.yml')).to.match(/image: node:24\b.*\n( {4}.*\n)* {6}- run: npm test\n/)
  })
})
