/**
 * The tables of the manual that come from the source. A page has each between `<!-- generated: NAME -->` and
 * `<!-- end -->`. `node test/docs/generated/tables.ts` writes them anew.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { catalog, type MetricName } from '../../../lib/host/metrics/catalog.ts'
import { zookeeperCodes } from '../../../lib/model/errors.ts'
import { root } from '../../support/built.ts'
import { GENERATED } from '../markdown.ts'
import { docs, textOf } from '../page-list.ts'
import { listOfCalls } from './calls.ts'
import { type Member, membersOf, split, table } from './doc-comments.ts'
import { optionTables } from './option-tables.ts'

const COMMON_ERRORS = [
  ...['NO_NODE', 'NODE_EXISTS', 'BAD_VERSION', 'NOT_EMPTY', 'CONNECTION_LOSS', 'OPERATION_TIMEOUT', 'LEASE_LOST'],
  ...['SESSION_EXPIRED', 'ABORTED', 'CLOSED', 'INVALID_DATA', 'BAD_ARGUMENTS', 'BAD_OPTIONS'],
]
/** The comment of a code that a call can reject with begins with its outcome. */
const OUTCOME = /^(not-applied|either): /

function errors(codes: readonly Member[]): string {
  const rows = codes.map(({ name, text }) => [
    `\`${name}\``,
    String(zookeeperCodes[name as keyof typeof zookeeperCodes] ?? '').replace('-', '−'),
    OUTCOME.exec(text)?.[1] ?? '',
    text.replace(OUTCOME, ''),
  ])
  return table(['code', 'number', 'outcome', 'when'], rows)
}

const codes = ['zookeeperCodes', 'ownCodes'].flatMap(name => membersOf('lib/model/errors.ts', name))
const [commonCodes, otherCodes] = split(
  codes.filter(({ text }) => text !== ''),
  COMMON_ERRORS,
)

/** The comment above a metric names its labels. */
function metrics(prefix: string): string {
  const rows = membersOf('lib/host/metrics/catalog.ts', 'catalog')
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name, text }) => [`\`${name}\``, text, catalog[name as MetricName][1]])
  return table(['name', 'labels', 'meaning'], rows)
}

export const tables: Readonly<Record<string, string>> = {
  ...optionTables,
  calls: listOfCalls(),
  'errors-common': errors(commonCodes),
  'errors-of-calls': errors(otherCodes.filter(({ text }) => OUTCOME.test(text))),
  'errors-of-peers': errors(otherCodes.filter(({ text }) => !OUTCOME.test(text))),
  metrics: metrics('vivarium_'),
  'metrics-zookeeper': metrics('zk_'),
}

export function withCurrentTables(page: string): string {
  return page.replaceAll(GENERATED, (_, name: string) => {
    if (!(name in tables)) throw new Error(`no table is named ${name}`)
    return `<!-- generated: ${name} -->\n\n${tables[name]}\n\n<!-- end -->`
  })
}

if (import.meta.main) for (const page of docs) writeFileSync(join(root, page), withCurrentTables(textOf(page)))
