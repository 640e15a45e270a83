/**
 * What every test of bad input asserts:
 * - The error is a ZooKeeperError with a stable code, and the tree is unchanged.
 * - No rejection is unhandled, and nothing is left that would keep the process alive.
 * - Waits end by condition, not after a fixed time.
 */
import { expect } from 'chai'
import type { ErrorCode, LogFields, Logger, Outcome, Peer } from '../../lib/index.ts'
import { ZooKeeperError } from '../../lib/index.ts'

/** Returns the error with which the call must reject, or which the function must throw. */
export async function refused(
  call: PromiseLike<unknown> | (() => unknown),
  code: ErrorCode | readonly ErrorCode[],
  outcome?: Outcome,
): Promise<ZooKeeperError> {
  let value: unknown
  try {
    value = await (typeof call === 'function' ? call() : call)
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw new Error(`not a ZooKeeperError: ${error}`, { cause: error })
    expect(error.code, error.message).to.be.oneOf(typeof code === 'string' ? [code] : code)
    expect(error.outcome).to.be.oneOf(outcome === undefined ? ['not-applied', 'unknown'] : [outcome])
    expect(error.message).to.match(/^[A-Z_]+: ./)
    return error
  }
  throw new Error(`resolved with ${String(value)} instead of ${code}`)
}

/** The error with which the work must reject. */
export function rejectionOf(work: Promise<unknown>): Promise<ZooKeeperError> {
  return work.then(
    () => expect.fail('it has succeeded'),
    error => error,
  )
}

/** The code with which the work rejects, or `OK`. */
export function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'OK',
    (error: ZooKeeperError) => error.code,
  )
}

/** The whole content of a replica: paths with data, versions and ACL versions. */
export function contents(peer: Peer): Map<string, string> {
  const found = new Map<string, string>()
  const ahead = ['/']
  for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
    const { data, stat } = peer.view.get(path)!
    const { version, aversion, cversion, mzxid, pzxid } = stat
    const text = data === null ? 'null' : `${data.length} ${Buffer.from(data.subarray(0, 64)).toString('hex')}`
    found.set(path, `${text} ${version} ${aversion} ${cversion} ${mzxid} ${pzxid}`)
    for (const child of peer.view.children(path)!) ahead.push(path === '/' ? `/${child}` : `${path}/${child}`)
  }
  return found
}

/** A logger that keeps all lines. */
export class Heard implements Logger {
  readonly lines: string[] = []
  readonly debug = this.#hear('debug')
  readonly info = this.#hear('info')
  readonly warn = this.#hear('warn')
  readonly error = this.#hear('error')

  has(...words: readonly string[]): boolean {
    return this.lines.some(line => words.every(word => line.includes(word)))
  }

  #hear(level: string) {
    return (message: string, fields?: LogFields) => {
      this.lines.push(`${level} ${message} ${JSON.stringify(fields, (_, value) => String(value) && value)}`)
    }
  }
}

/**
 * Fails each test that leaves an unhandled rejection or an open handle. Call it in an outer `describe`, so that inner
 * hooks close their peers first.
 */
export function leavesNothing(): void {
  const unheard: unknown[] = []
  const hear = (reason: unknown) => unheard.push(reason)
  let before: string[]
  beforeEach(async () => {
    unheard.length = 0
    process.on('unhandledRejection', hear)
    // Mocha starts its own timer at the first await of a hook. This await makes the timer count before the test, as it
    // does after it.
    await new Promise(resolve => setImmediate(resolve))
    before = handles()
  })
  afterEach(async () => {
    try {
      const deadline = performance.now() + 2000
      do await new Promise(resolve => setImmediate(resolve))
      while (surplus(handles(), before).length > 0 && performance.now() < deadline)
      expect(surplus(handles(), before), 'left open').to.deep.equal([])
      expect(unheard).to.deep.equal([])
    } finally {
      process.off('unhandledRejection', hear)
    }
  })
}

/** The open handles, except those that end by themselves in this turn. */
function handles(): string[] {
  return process.getActiveResourcesInfo().filter(name => !['Immediate', 'TickObject'].includes(name))
}

function surplus(now: readonly string[], before: readonly string[]): string[] {
  const known = [...before]
  return now.filter(name => {
    const at = known.indexOf(name)
    if (at >= 0) known.splice(at, 1)
    return at < 0
  })
}
