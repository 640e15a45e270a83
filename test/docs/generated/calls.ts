/** The list of calls in docs/reference/calls.md: each export and method, with the first sentence of its comment. */
import { table } from './doc-comments.ts'
import { type Described, type Export, exportsOfPackage } from './exports.ts'

/** A full stop inside a code span, as in `zk.get`, ends no sentence. */
const FIRST_SENTENCE = /^(?:`[^`]*`|[^`])*?[.?](?= |$)/

function firstSentenceOf(comment: string): string {
  const text = comment
    .split(/\n\s*\n|\n- /)[0]!
    .replaceAll(/\s+/g, ' ')
    .trim()
  return FIRST_SENTENCE.exec(text)?.[0] ?? text
}

/** Outside code spans, Markdown would take `<T>` for HTML. */
const escaped = (text: string) => text.replaceAll(/`[^`]*`|</g, found => (found === '<' ? '&lt;' : found))

function rowOf({ name, isCall, text }: Described, owner = ''): string[] {
  return [`\`${owner}${name}${isCall ? '()' : ''}\``, escaped(firstSentenceOf(text))]
}

const byName = (one: Described, other: Described) => one.name.localeCompare(other.name, 'en')

/** The tables that most readers look for come first. */
const MAIN = ['Client', 'StartedClient', 'SharedValue', 'SharedMap', 'Settings', 'Mirror', 'Peer']
const rankOf = ({ name, isValue }: Export) =>
  MAIN.includes(name) ? MAIN.indexOf(name) : MAIN.length + Number(!isValue)

function tableOf(head: string, rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : [table([head, 'what it is'], rows)]
}

const titled = (heading: string, blocks: readonly string[]) => (blocks.length === 0 ? [] : [heading, ...blocks])

/** Many types repeat members of `Client`, which only its own table shows. */
function memberRowsOf(owner: Export, client: Export): string[][] {
  const isOfClient = ({ name, text }: Described) =>
    client.members.some(each => each.name === name && each.text === text)
  const members = owner === client ? owner.members : owner.members.filter(each => !isOfClient(each))
  return [...owner.statics.map(each => rowOf(each, `${owner.name}.`)), ...members.map(each => rowOf(each))]
}

function sectionOf(entryPoint: string, exports: readonly Export[], client: Export): string[] {
  const sorted = exports.toSorted(byName)
  const rowsOf = (isValue: boolean) => sorted.filter(each => each.isValue === isValue).map(each => rowOf(each))
  return [
    `## ${entryPoint}`,
    ...tableOf('export', rowsOf(true)),
    ...sorted
      .toSorted((one, other) => rankOf(one) - rankOf(other))
      .flatMap(owner => titled(`### ${owner.name}`, tableOf('member', memberRowsOf(owner, client)))),
    ...titled(`### Types of ${entryPoint}`, tableOf('type', rowsOf(false))),
  ]
}

export function listOfCalls(): string {
  const entryPoints = exportsOfPackage()
  const client = entryPoints.get('vivarium')!.find(({ name }) => name === 'Client')!
  return [...entryPoints].flatMap(([name, exports]) => sectionOf(name, exports, client)).join('\n\n')
}
