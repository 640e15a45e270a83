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
    const { before, last, compiling } = spansOf(samples, span)
    const isSteady = Number.isFinite(last) && last >= before * (1 - GAIN_MAX)
    const isSettled = samples.length >= 2 * span && isSteady && compiling <= COMPILING_MAX
    if (isSettled || now() - begun >= msMax) return { samples, isSettled }
  }
}

/** The mean CPU time per operation in the last span and in the one before, and the compilers' share in the last. */
export function spansOf(samples: readonly Sample[], span: number): { before: number; last: number; compiling: number } {
  const last = samples.slice(-span)
  const before = samples.length > span ? samples.slice(-2 * span, -span) : last
  const mean = (some: readonly Sample[], of: keyof Sample) =>
    some.reduce((sum, sample) => sum + sample[of], 0) / some.length
  return { before: mean(before, 'serverCpuMs'), last: mean(last, 'serverCpuMs'), compiling: mean(last, 'compiling') }
}
