/**
 * Compares the outcomes of a suite with the tables of README.md.
 * - Every test that does not pass against vivarium has a row that quotes its error. A row without such a test is wrong.
 * - The counts are those of the page, so a test that silently stops running is noticed.
 * - A failure against Apache ZooKeeper alone says nothing about vivarium. It is printed, and counts as passed here.
 */
import type { Product } from '../servers/ensemble.ts'
import type { Outcome, Outcomes } from './suite.ts'

export interface Page {
  /** By suite: its tests, those that pass against vivarium, and those that pass against Apache ZooKeeper. */
  readonly counts: ReadonlyMap<string, readonly number[]>
  readonly explained: readonly { readonly test: string; readonly says: string; readonly apache: string }[]
}

export function readPage(markdown: string): Page {
  const counts = markdown.matchAll(/^\| ([^|]+) \| (\d+) \| (\d+) \| (\d+) \|/gm)
  const explained = markdown.matchAll(/^\| `([^`]+)` \| `([^`]+)` \| (passed|failed|skipped) \| [^|]+ \|/gm)
  return {
    counts: new Map([...counts].map(([, suite, ...numbers]) => [suite!, numbers.map(Number)])),
    explained: [...explained].map(([, test, says, apache]) => ({ test: test!, says: says!, apache: apache! })),
  }
}

/** The page names a test without its file and class. */
export function rowOf(page: Page, test: string): Page['explained'][number] | undefined {
  return page.explained.find(row => row.test === test.split('::').at(-1))
}

export function count(outcomes: Outcomes, status: Outcome['status']): number {
  return [...outcomes.values()].filter(outcome => outcome.status === status).length
}

/** What contradicts the page. */
export function objections(page: Page, suite: string, { vivarium, apache }: Record<Product, Outcomes>): string[] {
  const found: string[] = []
  let apachePasses = 0
  for (const [test, { status, detail }] of vivarium) {
    const row = rowOf(page, test)
    const expected = row?.apache ?? 'passed'
    const theirs = apache.get(test)?.status ?? 'failed'
    if (status === 'passed' && row !== undefined) found.push(`${test} passes: remove its row`)
    if (status !== 'passed' && !(row && detail.includes(row.says))) found.push(`${test} ${status}:\n${detail}`)
    if (theirs !== expected && theirs !== 'failed') found.push(`${test} ${theirs} against Apache, not ${expected}`)
    if (expected === 'passed') apachePasses++
  }
  const counted = [vivarium.size, count(vivarium, 'passed'), apachePasses].join(' | ')
  const stated = page.counts.get(suite)?.join(' | ')
  if (counted !== stated) found.push(`the page has ${stated}, the run ${counted}`)
  return found.map(objection => `${suite}: ${objection}`)
}
