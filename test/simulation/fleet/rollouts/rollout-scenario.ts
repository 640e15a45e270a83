/** The service, the platform and the rollouts that a seed stands for. */
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'

/**
 * - `statefulset`: each pod keeps its volume. Those from the fourth on are temporary.
 * - `hosts`: each has a disk and the default options. A host that is retired calls `leave()`.
 * - `memory`: each start is a new member.
 * - `scratch`: temporary members with a directory that ends with the pod.
 * - `twoEnsembles`: two StatefulSets whose ensembles have one name, behind one name of discovery.
 */
export type Kind = keyof typeof stepsByKind

const common = ['rollingRestart', 'scale', 'scaleDownAtOnce', 'allAtOnce', 'drain'] as const

const stepsByKind = {
  statefulset: [...common, 'newDisks', 'toZero', 'toZero', 'lostMajority'],
  hosts: [...common, 'newDisks', 'surge', 'surge', 'lostMajority'],
  memory: [...common, 'surge', 'allAtOnce', 'cutOff', 'toZero', 'lostMajority'],
  scratch: [...common, 'surge', 'cutOff'],
  twoEnsembles: ['rollingRestart', 'allAtOnce'],
} as const

export type StepName = (typeof stepsByKind)[Kind][number]

const KINDS = ['statefulset', 'memory', 'hosts', 'statefulset', 'memory', 'hosts', 'scratch', 'twoEnsembles'] as const

export interface RolloutScenario {
  readonly seed: number
  readonly kind: Kind
  readonly size: number
  readonly sizeMax: number
  readonly voters: 3 | 5
  /** `own`: a pod keeps its address. `pool`: it gets any free one. `new`: none is reused. */
  readonly addresses: 'own' | 'pool' | 'new'
  /** A dial to an address without a pod gets no answer. Otherwise it is refused. */
  readonly freeAddressesAreSilent: boolean
  /** An answer of discovery is at most this old. */
  readonly discoveryLagMs: number
  /** The readiness probe has `stayReadyWithoutQuorum`, as in the manifests. Otherwise it has no option. */
  readonly stayReadyWithoutQuorum: boolean
  readonly replaceAfterMs: number
  /** A wait of this length counts as one for ever. */
  readonly stuckMs: number
  readonly networkMs: number
  readonly diskMs: number
  readonly steps: readonly StepName[]
}

export function rolloutScenarioOf(seed: number): RolloutScenario {
  const random = new SeededRandom(seed, 'rollouts')
  const kind = KINDS[seed % KINDS.length]!
  return {
    seed,
    kind,
    size: random.pick([3, 3, 4, 5]),
    sizeMax: random.pick([5, 5, 6, 7, 8, 15]),
    voters: random.pick([3, 3, 3, 5] as const),
    addresses: random.pick(['own', 'pool', 'new'] as const),
    freeAddressesAreSilent: random.withProbability(0.5),
    discoveryLagMs: random.pick([0, 1000, 1000, 5000, 5000, 30_000]),
    stayReadyWithoutQuorum: random.withProbability(0.3),
    replaceAfterMs: random.pick([15_000, 60_000]),
    // Longer than `replaceAfterMs` and the lag of discovery together.
    stuckMs: 120_000,
    networkMs: random.pick([0.3, 2, 10]),
    diskMs: random.pick([0.3, 2, 10]),
    steps: Array.from({ length: kind === 'twoEnsembles' ? 2 : 4 }, () => random.pick<StepName>(stepsByKind[kind])),
  }
}
