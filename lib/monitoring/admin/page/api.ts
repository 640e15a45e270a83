/** The requests of the page, all to its own origin. The token stays in this tab's session storage. */
import type { Answers, Failure } from './answers.js'
import type { Parameters } from './route.js'

const KEY = `vivarium token ${location.pathname}`

export class Failed extends Error implements Failure {
  readonly code: string

  constructor({ code, message }: Failure) {
    super(message)
    this.code = code
  }
}

export function hasToken(): boolean {
  return sessionStorage.getItem(KEY) !== null
}

export function keepToken(token: string | undefined): void {
  // A header cannot carry other characters, and no token has them.
  if (token === undefined) sessionStorage.removeItem(KEY)
  else sessionStorage.setItem(KEY, token.replace(/[^!-~]/g, '?'))
}

/** Moves the token of a sign-in link out of the address bar and the history. */
export function takeTokenFromLink(): void {
  if (!location.hash.startsWith('#token=')) return
  keepToken(new URLSearchParams(location.hash.slice(1).replaceAll('+', '%2B')).get('token') ?? '')
  history.replaceState(null, '', '#/members')
}

/** @throws Failed */
export async function request(name: string, parameters: Parameters, init: RequestInit = {}): Promise<Response> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(KEY)}` }
  const response = await fetch(`-/api/${name}?${new URLSearchParams(parameters)}`, { ...init, headers }).catch(() => {
    const doubt = init.method === 'POST' ? ' The change may have taken effect.' : ''
    throw new Failed({ code: 'NO_ANSWER', message: `The server of this page does not answer.${doubt}` })
  })
  if (response.ok) return response
  const fallback = { code: `HTTP ${response.status}`, message: response.statusText }
  // An error from a proxy or a framework may have another format.
  throw new Failed({ ...fallback, ...(await response.json().catch(() => ({}))) })
}

export async function read<Name extends keyof Answers>(name: Name, parameters: Parameters): Promise<Answers[Name]> {
  return (await request(name, parameters)).json()
}

export async function change(name: 'set' | 'create' | 'delete', parameters: Parameters, base64 = ''): Promise<void> {
  await request(name, parameters, { method: 'POST', body: base64 })
}
