/** The route is the fragment of the URL, such as `#/tree?path=%2Fconfig`, so links and the Back button work. */
import type { Answers, Failure } from './answers.ts'

export type Parameters = Readonly<Record<string, string>>

/** One event of the live stream. */
export type Update = { [Name in keyof Answers]: { readonly name: Name; readonly view: Answers[Name] } }[keyof Answers]

/** The content of one tab. */
export interface Screen {
  readonly element: HTMLElement
  /** The views to stream. `ensemble` is always included. */
  readonly views: readonly (keyof Answers)[]
  /** Parameters of the views that the route does not have. */
  parameters?(): Parameters
  /** Called first, and when the query changes. */
  go?(query: URLSearchParams): void
  show(update: Update): void
  /** The stream has ended, so what the screen shows is no longer current. */
  lost?(): void
  /** Clears this view. The frame shows the failure, unless the result is true. */
  fail?(name: string, failure: Failure): unknown
}

export function currentRoute(): { readonly name: string; readonly query: URLSearchParams } {
  const [, name = 'members', query] = /^#\/(\w+)(?:\?(.*))?$/.exec(location.hash) ?? []
  return { name, query: new URLSearchParams(query) }
}

export function hrefOf(name: string, parameters: Parameters = {}): string {
  const query = `${new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== ''))}`
  return `#/${name}${query && `?${query}`}`
}

/** Changes parameters of the current route, without a new entry in the browser's history. */
export function refine(changes: Parameters): void {
  const { name, query } = currentRoute()
  location.replace(hrefOf(name, { ...Object.fromEntries(query), ...changes }))
}
