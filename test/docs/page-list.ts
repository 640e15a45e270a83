/** The pages that the tests read, by their paths from the root of the repository. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { root } from '../support/built.ts'

export const docs = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter(name => name.endsWith('.md'))
  .map(name => `docs/${name.replaceAll(sep, '/')}`)

/** The pages for users. */
export const pages = ['README.md', 'CHANGELOG.md', 'SECURITY.md', ...docs]

export const contributorPages = [
  'CONTRIBUTING.md',
  'lib/README.md',
  'benchmarks/README.md',
  'benchmarks/spikes/README.md',
  'test/README.md',
  'test/release/golden/README.md',
  'test/simulation/README.md',
  'test/simulation/transcripts/README.md',
  'test/zookeeper/interop/suites/README.md',
]

export const textOf = (page: string): string => readFileSync(join(root, page), 'utf8')

const shipped: string[] = JSON.parse(textOf('package.json')).files

/** Whether `files` of package.json names this path or a folder above it, and excludes neither. */
export function isShipped(path: string): boolean {
  const isNamed = (prefix: string) => shipped.some(entry => `${prefix}${path}/`.startsWith(`${entry}/`))
  return isNamed('') && !isNamed('!')
}
