/**
 * Feeds malformed inputs to one decoder and checks each result:
 * - The decoder throws only its own error, takes at most 10 ms, and allocates memory in proportion to the input.
 * - What it accepts is what its encoder writes (R5).
 * - Afterwards a valid sample still decodes as before, and no memory is kept.
 * - A finding names the input and how to repeat it.
 * - A call that seems too slow or allocates too much is measured three more times, alone. Garbage collection, other
 *   processes and the compiler are random, but the cost of an input is not.
 */
import { isDeepStrictEqual } from 'node:util'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { FaultRandom } from '../fault-random.ts'
import type { Decoder } from './decoder.ts'
import { Mutator } from './mutator.ts'

const CALL_MS_MAX = 10
/** A call that takes longer is measured again. */
const DOUBTFUL_MS = 0.5
/** One call may allocate this much, plus ALLOCATED_TIMES the length of its input. */
const ALLOCATED_BYTES = 512 * 1024
const ALLOCATED_TIMES = 400
/** The memory that may remain after a whole run. */
const KEPT_BYTES = 6 * 1024 * 1024
/** One call in this many also has its allocations checked, and is followed by a valid input. */
const CLOSE_LOOK = 61

export interface FuzzResult {
  readonly name: string
  readonly frames: number
  readonly accepted: number
  readonly slowestMs: number
  readonly keptBytes: number
  readonly cpuMs: number
  readonly findings: readonly string[]
}

export interface FuzzOptions {
  /** Stops after this many findings. @default 3 */
  readonly findingsMax?: number
  /** Number of inputs before counting starts, to warm up the compiler and the caches. @default 3000 */
  readonly warmUp?: number
  /** Number of valid encodings to start from. @default 400 */
  readonly samples?: number
}

export async function fuzz(
  decoder: Decoder,
  frames: number,
  seed: number,
  options: FuzzOptions = {},
): Promise<FuzzResult> {
  const { findingsMax = 3, warmUp = 3000, samples: count = 400 } = options
  const { name } = decoder
  const samples = await decoder.samples(seed, count)
  const random = new FaultRandom(seed, name)
  const mutator = new Mutator(random, samples, decoder.repair?.bind(decoder))
  const findings: string[] = []
  const began = process.cpuUsage()
  let accepted = 0
  let slowestMs = 0
  let heldBytes = 0
  // The stack is most of the cost of an error, and it is not needed here.
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  for (let frame = 0; frame < frames + warmUp && findings.length < findingsMax; frame++) {
    if (frame === warmUp) heldBytes = collected()
    const input = mutator.next()
    const close = frame % CLOSE_LOOK === 0
    const before = close ? allocated() : 0
    const at = performance.now()
    const answer = decoded(decoder, input)
    const ms = performance.now() - at
    const wrong: string[] = []
    if (close) {
      const grown = allocated() - before
      const limit = ALLOCATED_BYTES + ALLOCATED_TIMES * input.length
      const least = grown > limit ? Math.min(grown, ...[1, 2, 3].map(() => bytesOf(decoder, input))) : grown
      if (least > limit) wrong.push(`allocates ${least} bytes`)
    }
    const slow = ms > DOUBTFUL_MS ? Math.min(ms, ...[1, 2, 3].map(() => cpuMsOf(decoder, input))) : ms
    if (frame >= warmUp) slowestMs = Math.max(slowestMs, slow)
    if (slow > CALL_MS_MAX) wrong.push(`takes ${slow.toFixed(1)} ms`)
    if ('error' in answer) {
      if (!decoder.isTyped(answer.error))
        wrong.push(`ends with ${describeError(withStack(decoder, input) ?? answer.error)}`)
    } else {
      if (frame >= warmUp) accepted++
      const changed = comesBackAs(decoder, input, answer.value)
      if (changed !== undefined) wrong.push(changed)
    }
    if (close) {
      const sample = random.pick(samples)
      const again = decoded(decoder, Buffer.from(sample))
      if ('error' in again) wrong.push(`refuses a valid input afterwards: ${describeError(again.error)}`)
      else if (decoder.encode !== undefined && !decoder.loose) {
        const changed = comesBackAs(decoder, Buffer.from(sample), again.value)
        if (changed !== undefined) wrong.push(`afterwards: a valid input ${changed}`)
      }
    }
    for (const what of wrong)
      findings.push(`${name}: ${what}; input ${frame} of seed ${seed}, ${input.length} bytes: ${shown(input)}`)
  }
  Error.stackTraceLimit = stackTraceLimit
  const keptBytes = collected() - heldBytes
  if (findings.length === 0 && keptBytes > KEPT_BYTES) findings.push(`${name}: keeps ${keptBytes} bytes; seed ${seed}`)
  const { user, system } = process.cpuUsage(began)
  return { name, frames, accepted, slowestMs, keptBytes, cpuMs: (user + system) / 1000, findings }
}

function bytesOf(decoder: Decoder, input: Buffer): number {
  const before = allocated()
  decoded(decoder, input)
  return allocated() - before
}

type Answer = { readonly value: unknown } | { readonly error: unknown }

function decoded(decoder: Decoder, input: Buffer): Answer {
  try {
    return { value: decoder.decode(input) }
  } catch (error) {
    return { error }
  }
}

/** Repeats the call to get the same error with its stack. */
function withStack(decoder: Decoder, input: Buffer): unknown {
  Error.stackTraceLimit = 8
  const answer = decoded(decoder, input)
  Error.stackTraceLimit = 0
  return 'error' in answer ? answer.error : undefined
}

/** Undefined if the value encodes correctly. */
function comesBackAs(decoder: Decoder, input: Buffer, value: unknown): string | undefined {
  if (decoder.encode === undefined) return undefined
  try {
    const bytes = Buffer.from(decoder.encode(value))
    if (!decoder.loose) return bytes.equals(input) ? undefined : `is accepted and comes back as ${shown(bytes)}`
    const again = decoder.decode(bytes)
    if (Buffer.from(decoder.encode(again)).equals(bytes)) return undefined
    return `is accepted and changes twice, to ${shown(bytes)} first${isDeepStrictEqual(again, value) ? '' : ' (another value)'}`
  } catch (error) {
    return `is accepted and cannot be encoded: ${describeError(error)}`
  }
}

function cpuMsOf(decoder: Decoder, input: Buffer): number {
  const began = process.cpuUsage()
  const at = performance.now()
  decoded(decoder, input)
  const { user, system } = process.cpuUsage(began)
  // The CPU time is that of the whole process, and may include other threads.
  return Math.min(performance.now() - at, (user + system) / 1000)
}

function allocated(): number {
  const { used_heap_size, external_memory } = getHeapStatistics()
  return used_heap_size + external_memory
}

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

function collected(): number {
  collect()
  collect()
  return allocated()
}

function describeError(error: unknown): string {
  const { cause } = error as { cause?: unknown }
  return `${error instanceof Error ? error.stack : String(error)}${cause === undefined ? '' : `; cause: ${describeError(cause)}`}`
}

function shown(bytes: Buffer): string {
  return bytes.length <= 300
    ? bytes.toString('hex')
    : `${bytes.toString('hex', 0, 150)} … ${bytes.toString('hex', bytes.length - 100)}`
}
