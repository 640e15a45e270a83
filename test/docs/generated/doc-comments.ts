/** Reads the members of an interface or a constant from a formatted source file, each with its comment. */
import { textOf } from '../page-list.ts'

export interface Member {
  readonly name: string
  readonly isOptional: boolean
  /** The comment on one line, without its tags. Empty if there is none. */
  readonly text: string
  /** The text of the tag `@default`. */
  readonly byDefault: string | undefined
}

const MEMBER = /^((?: {2}(?:\/\/|\/\*\*| \*).*\n)*) {2}(?:readonly )?'?(\w+)(\?:|:|',)/gm

/** @param declaration the name of an interface or a constant at the top level of `file` */
export function membersOf(file: string, declaration: string): Member[] {
  const body = new RegExp(`^(?:export )?(?:interface|const) ${declaration}\\b[^]*?^[}\\]]`, 'm').exec(textOf(file))
  if (body === null) throw new Error(`${file} does not declare ${declaration}`)
  return [...body[0].matchAll(MEMBER)].map(([, comment, name, mark]) => {
    const line = comment!.replaceAll(/^ +(\/\/|\/\*\*|\*(?!\/))|\*\/$/gm, '').replaceAll(/\s+/g, ' ')
    const [text, ...tags] = line.split(/ @(?=default |example |deprecated |internal )/).map(part => part.trim())
    const byDefault = tags.find(tag => tag.startsWith('default '))?.slice('default '.length)
    return { name: name!, isOptional: mark === '?:', text: text!, byDefault }
  })
}

/** A Markdown table. A column without any text is left out. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const isUsed = (_: string, column: number) => rows.some(row => row[column] !== '')
  const line = (cells: readonly string[]) => {
    const texts = cells.filter(isUsed).map(cell => (cell === '' ? ' ' : ` ${cell.replaceAll('|', '\\|')} `))
    return `|${texts.join('|')}|`
  }
  return [head, head.map(() => '---'), ...rows].map(line).join('\n')
}

/** The members with these names, in this order, and the others. */
export function split<T extends Member>(members: readonly T[], names: readonly string[]): [named: T[], others: T[]] {
  const named = names.map(name => {
    const member = members.find(each => each.name === name)
    if (member === undefined) throw new Error(`${name} is listed for a table, and the source does not have it`)
    return member
  })
  return [named, members.filter(member => !named.includes(member))]
}
