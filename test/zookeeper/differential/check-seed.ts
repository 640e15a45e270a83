/** Plays one sequence on both sides, step by step, and reports the first difference. Shrinks a sequence that fails. */
import { allowedFor } from './allowed.ts'
import { Correspondence, difference } from './compare.ts'
import { type Step, sequenceOf } from './sequence.ts'
import { Side } from './side.ts'

export interface Servers {
  /** The version of the reference. */
  readonly version: string
  readonly reference: readonly number[]
  readonly ours: readonly number[]
}

export interface Verdict {
  readonly steps: readonly Step[]
  /** The index of the first step whose answers differ. */
  readonly at: number
  readonly why: string
}

let roots = 0
const FIRST_TIME = `${process.pid.toString(36)}-${Date.now().toString(36)}`

/** Each run works below a root of its own. */
function freshRoot(): string {
  roots += 1
  return `/${FIRST_TIME}-${roots}`
}

/** Undefined if both sides answered the same. */
export async function checkSeed(servers: Servers, seed: number, asks: number): Promise<Verdict | undefined> {
  return play(servers, seed, sequenceOf(seed, asks, ROOT, servers.version))
}

/** Placeholder in a sequence for the root of the run. */
const ROOT = '/ROOT'

export async function play(servers: Servers, seed: number, steps: readonly Step[]): Promise<Verdict | undefined> {
  const root = freshRoot()
  const rooted = JSON.parse(JSON.stringify(steps).replaceAll(ROOT, root)) as Step[]
  const begin: Step = {
    kind: 'batch',
    session: 0,
    asked: [{ op: 'create', code: 1, path: root, data: null, acl: [[31, 'world', 'anyone']], flags: 0 }],
  }
  const sides = [new Side(servers.reference, 0), new Side(servers.ours, seed)] as const
  const known = new Correspondence()
  const rows = allowedFor(servers.version)
  try {
    for (const [at, step] of [begin, ...rooted].entries()) {
      const [reference, ours] = await Promise.all([heardBy(sides[0], step), heardBy(sides[1], step)])
      const failure = typeof reference === 'string' ? reference : typeof ours === 'string' ? ours : undefined
      const why = failure ?? difference(step, reference as never, ours as never, known, rows)
      if (why !== undefined) return { steps, at: at - 1, why: why.replaceAll(root, ROOT) }
    }
    return undefined
  } finally {
    await Promise.allSettled(sides.map(side => side.close()))
  }
}

async function heardBy(side: Side, step: Step) {
  try {
    return await side.play(step)
  } catch (error) {
    return `the test client failed: ${error instanceof Error ? error.message : error}`
  }
}

/** Removes steps, then single requests of a batch, as long as the rest still shows a difference. */
export async function shrink(servers: Servers, seed: number, verdict: Verdict): Promise<Verdict> {
  let best: Verdict = { ...verdict, steps: verdict.steps.slice(0, verdict.at + 1) }
  const attempt = async (steps: readonly Step[]): Promise<boolean> => {
    const found = await play(servers, seed, steps)
    if (found === undefined || found.at < 0) return false
    best = { ...found, steps: found.steps.slice(0, found.at + 1) }
    return true
  }
  for (let size = Math.ceil(best.steps.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = Math.max(0, best.steps.length - 1 - size); from >= 0; from -= size) {
      if (from < best.steps.length) await attempt([...best.steps.slice(0, from), ...best.steps.slice(from + size)])
    }
  }
  for (let at = best.steps.length - 1; at >= 0; at--) {
    for (let ask = 0; ; ask++) {
      const step = best.steps[at]
      if (step?.kind !== 'batch' || step.asked.length === 1 || ask >= step.asked.length) break
      const asked = step.asked.filter((_, index) => index !== ask)
      if (await attempt(best.steps.map((each, index) => (index === at ? { ...step, asked } : each)))) ask -= 1
    }
  }
  return best
}

export function described({ steps, why }: Verdict, seed: number): string {
  return [`seed ${seed}: ${why}`, 'after:', ...steps.map(step => `  ${JSON.stringify(step, shortened)}`)].join('\n')
}

function shortened(_name: string, value: unknown): unknown {
  return typeof value === 'string' && value.length > 60 ? `${value.slice(0, 5)}… (${value.length})` : value
}
