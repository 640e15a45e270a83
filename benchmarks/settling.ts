/**
 * Loads a contestant until its CPU time per operation has stopped falling.
 * That time is noisy on a shared machine, and a JVM gains in steps. So its compiler threads must be nearly idle too.
 */

/** One short measurement under the load. */
export interface Sample {
  readonly perSecond: number
  /** Of all servers, for one operation. */
  readonly serverCpuMs: number
  /** The part of the servers' CPU time that the JVM's compilers took, from 0 to 1. */
  readonly compiling: number
}

export interface Settling {
  /** `ms` is the time from the beginning of the load to the end of the sample. */
  readonly samples: readonly (Sample & { readonly ms: number })[]
  /** False if the time limit came first. */
  readonly isSettled: boolean
}

export interface SettlingRule {
  /** The last `span` samples are compared with as many before them. */
  readonly span: number
  readonly msMax: number
}

const GAIN_MAX = 0.05
const COMPILING_MAX = 0.05

export async function settle(
  sample: () => Promise<Sample>,
  { span, msMax }: SettlingRule,
  now = () => performance.now(),
): Promise<Settling> {
  const begun = now()
  const samples: (Sample & { readonly ms: number })[] = []
  for (;;) {
    samples.push({ ...(await sample()), ms: now() - begun })
    const isSettled = hasSettled(samples, span)
    if (isSettled || now() - begun >= msMax) return { samples, isSettled }
  }
}

/**
 * Repeats a round of all contestants until each has settled after `msMin`. Resolves with those that have.
 * @param round resolves with the new samples of each
 */
export async function settleInTurns<Who>(
  round: () => Promise<ReadonlyMap<Who, readonly Sample[]>>,
  { span, msMin, msMax }: SettlingRule & { readonly msMin: number },
  now = () => performance.now(),
): Promise<Set<Who>> {
  const begun = now()
  const samples = new Map<Who, readonly Sample[]>()
  const settled = new Set<Who>()
  do {
    for (const [who, added] of await round()) samples.set(who, [...(samples.get(who) ?? []), ...added])
    if (now() - begun >= msMin) for (const [who, own] of samples) if (hasSettled(own, span)) settled.add(who)
  } while (settled.size < samples.size && now() - begun < msMax)
  return settled
}

function hasSettled(samples: readonly Sample[], span: number): boolean {
  const { before, last, compiling } = spansOf(samples, span)
  const isSteady = Number.isFinite(last) && last >= before * (1 - GAIN_MAX)
  return samples.length >= 2 * span && isSteady && compiling <= COMPILING_MAX
}

/** The mean CPU time per operation in the last span and in the one before, and the compilers' share in the last. */
export function spansOf(samples: readonly Sample[], span: number): { before: number; last: number; compiling: number } {
  const last = samples.slice(-span)
  const before = samples.length > span ? samples.slice(-2 * span, -span) : last
  const mean = (some: readonly Sample[], of: keyof Sample) =>
    some.reduce((sum, sample) => sum + sample[of], 0) / some.length
  return { before: mean(before, 'serverCpuMs'), last: mean(last, 'serverCpuMs'), compiling: mean(last, 'compiling') }
}
