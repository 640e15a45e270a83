/** Reads the parameters of a request of the admin page. An invalid one is refused with BAD_ARGUMENTS. */
import { parseAs } from '../../model/members/member-list.ts'
import { FILTER_LENGTH_MAX } from '../../model/messages/inspection.ts'
import { validatePath } from '../../model/tree/path.ts'
import { Refusal } from './http-answers.ts'
import type { OpenBranch } from './page/answers.ts'

/** The page closes the oldest branch before it reaches this number. */
const BRANCHES_MAX = 64

export function badParameter(message: string): Refusal {
  return new Refusal(400, 'BAD_ARGUMENTS', message)
}

export function pathIn(query: URLSearchParams): string {
  const path = query.get('path') ?? ''
  const error = validatePath(path)
  if (error !== undefined) throw badParameter(`This is not a valid znode path: ${error}.`)
  return path
}

export function filterIn(query: URLSearchParams): string {
  const filter = query.get('filter') ?? ''
  if (filter.length > FILTER_LENGTH_MAX) throw badParameter(`A filter has at most ${FILTER_LENGTH_MAX} characters.`)
  return filter.trim()
}

export function wholeNumberIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name)
  if (text !== null && !/^-?\d{1,10}$/.test(text)) throw badParameter(`${name} must be a whole number.`)
  return text === null ? undefined : Number(text)
}

export function zxidIn(query: URLSearchParams, name = 'zxid'): bigint | undefined {
  const text = query.get(name)
  if (text !== null && !/^0x[\da-f]{1,16}$/.test(text))
    throw badParameter(`${name} must be hexadecimal, as 0x100000002.`)
  return text === null ? undefined : BigInt(text)
}

/** The parameter `open`, as JSON. It skips an invalid path, which the operator may have typed earlier. */
export function branchesIn(query: URLSearchParams): readonly OpenBranch[] {
  const isBranch = (value: unknown): value is OpenBranch =>
    Array.isArray(value) && typeof value[0] === 'string' && (typeof value[1] === 'string' || Number.isInteger(value[1]))
  const isList = (value: unknown): value is OpenBranch[] =>
    Array.isArray(value) && value.length <= BRANCHES_MAX && value.every(isBranch)
  const branches = parseAs(isList, query.get('open') ?? '[]')
  if (branches === undefined) throw badParameter(`open must list at most ${BRANCHES_MAX} pairs of path and position.`)
  return branches.filter(([path]) => validatePath(path) === undefined)
}
