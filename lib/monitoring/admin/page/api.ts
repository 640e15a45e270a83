/** The requests of the page, all to its own origin. The token stays in this tab's session storage. */

import type { Verdict } from '../../../model/messages/consumers.ts'
import type { Answers, Changed, Failure } from './answers.ts'
import type { Parameters } from './route.ts'

const KEY = `vivarium token ${location.pathname}`

class Failed extends Error implements Failure {
  readonly code: string

  constructor(failure: Failure) {
    super(failure.message)
    this.code = failure.code
    Object.assign(this, failure)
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

/** The server gives up on the ensemble sooner, and says why. */
const READ_MS = 25_000
const CHANGE_MS = 60_000

/** @throws Failed */
async function request(name: string, parameters: Parameters, init: RequestInit): Promise<Response> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(KEY)}` }
  const response = await fetch(`-/api/${name}?${new URLSearchParams(parameters)}`, { ...init, headers }).catch(noAnswer)
  if (response.ok) return response
  const failure = await response.json().catch(() => undefined)
  if (typeof failure?.code === 'string' && typeof failure.message === 'string') throw new Failed(failure)
  // This error is from a proxy or a framework. A proxy may have passed the request on.
  const message = `${response.statusText || 'The request has failed'}.`
  throw new Failed({
    code: `HTTP ${response.status}`,
    message,
    isInDoubt: response.status >= 500 || response.status === 408,
  })
}

function noAnswer(): never {
  throw new Failed({ code: 'NO_ANSWER', message: 'The server of this page does not answer.', isInDoubt: true })
}

/** @param base64 makes it a POST. */
async function answerTo<T>(name: string, parameters: Parameters, limitMs: number, base64?: string): Promise<T> {
  const init = { signal: AbortSignal.timeout(limitMs), ...(base64 !== undefined && { method: 'POST', body: base64 }) }
  return (await request(name, parameters, init)).json().catch(noAnswer)
}

export function read<Name extends keyof Answers>(name: Name, parameters: Parameters): Promise<Answers[Name]> {
  return answerTo(name, parameters, READ_MS)
}

/** Undefined if the znode does not exist. */
export function presentValue(path: string): Promise<Answers['value'] | undefined> {
  return read('value', { path }).catch((failure: Failure) => {
    if (failure.code === 'NO_NODE') return undefined
    throw failure
  })
}

/** One write of the page (changes.ts). */
export interface Change {
  readonly name:
    | 'set'
    | 'create'
    | 'delete'
    | 'restore'
    | 'trigger'
    | 'put-back'
    | 'put-back-all'
    | 'discard'
    | 'discard-all'
    | 'pause'
    | 'resume'
    | 'purge'
    | 'remove'
  readonly parameters: Parameters & { readonly path: string }
  readonly base64?: string
}

/** Only writer.ts calls it. */
export function send({ name, parameters, base64 = '' }: Change, more: Parameters): Promise<Changed> {
  return answerTo(name, { ...parameters, ...more }, CHANGE_MS, base64)
}

/** Asks the instances that follow `path` about a value. A check that fails counts as unanswered. */
export function check(path: string, base64: string): Promise<Verdict> {
  return answerTo<Verdict>('check', { path }, READ_MS, base64).catch(({ message }: Failure) => {
    return { refusals: [], unanswered: [message], unused: [], warnings: [] }
  })
}

/** How long the page waits before it repeats a request that has failed. */
export const RETRY_MS = 1500
/** The server sends something every 3 s. */
const SILENCE_MS = 8000

interface Listener {
  event(name: string, data: object): void
  lost(failure: Failure): void
}

/**
 * Reads the server-sent events of one screen, and reconnects when the stream ends or times out.
 * It uses `fetch`, because an EventSource cannot send the token in a header. Returns a function that stops it.
 */
export function listen(parameters: Parameters, listener: Listener): () => void {
  let attempt: AbortController
  let timer: number | undefined
  let isOver = false
  const after = (ms: number, act: () => void): void => {
    clearTimeout(timer)
    timer = setTimeout(act, ms)
  }
  const heard = () => after(SILENCE_MS, () => attempt.abort())

  const connect = async (): Promise<void> => {
    attempt = new AbortController()
    heard()
    let failure: Failure = { code: 'NO_ANSWER', message: 'The connection to the server of this page has ended.' }
    try {
      const { body } = await request('live', parameters, { signal: attempt.signal })
      for await (const [, name, data] of eventsIn(body!, heard)) if (!isOver) listener.event(name!, JSON.parse(data!))
    } catch (error) {
      if (error instanceof Failed) failure = error
      // A broken connection is a TypeError, whose text names no cause.
      else if (!attempt.signal.aborted && !(error instanceof TypeError))
        failure = { code: 'NO_ANSWER', message: `${error}` }
      attempt.abort()
    }
    if (isOver) return
    after(RETRY_MS, connect)
    listener.lost(failure)
  }
  void connect()
  return () => {
    isOver = true
    clearTimeout(timer)
    attempt.abort()
  }
}

async function* eventsIn(body: ReadableStream<Uint8Array>, heard: () => void): AsyncIterable<RegExpExecArray> {
  const reader = body.getReader()
  const decoder = new TextDecoder()
  let rest = ''
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    heard()
    const blocks = (rest + decoder.decode(part.value, { stream: true })).split('\n\n')
    rest = blocks.pop()!
    for (const block of blocks) {
      // With the flag s, a dot also matches U+2028, which JSON leaves as it is.
      const event = /^event: (\w+)\ndata: (.*)$/s.exec(block)
      if (event !== null) yield event
    }
  }
}
