/** Mutants of the rules that rollouts rely on. Each has the row that it breaks, and the rollouts that show it. */
import { EpochKeeper } from '../../../../lib/core/zab/epochs.ts'
import { PeerQuery, type QueryResult } from '../../../../lib/fleet/join/peer-query.ts'
import { Recovery } from '../../../../lib/fleet/join/recovery/recovery.ts'
import { Succession } from '../../../../lib/fleet/join/recovery/succession.ts'
import { Departures } from '../../../../lib/host/members/departures.ts'
import { rules } from '../../../../lib/host/members/rules.ts'
import { EnsembleHealth, isStandby } from '../../../../lib/host/members/voter-safety.ts'
import { LocalPeer } from '../../../../lib/host/running-peer.ts'
import type { Health } from '../../../../lib/model/health-causes.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { Readiness } from '../../../../lib/monitoring/readiness.ts'
import { replaceGetter, replaceMethod } from '../../mutants/mutant.ts'
import type { FleetMutant } from '../fleet-mutants.ts'
import type { RolloutScenario } from './rollout-scenario.ts'

export interface RolloutMutant extends FleetMutant {
  readonly aim: Partial<RolloutScenario>
}

type Rule = (typeof rules)[number]
type Undo = () => void

const SMALL = {
  size: 3,
  voters: 3,
  discoveryLagMs: 0,
  freeAddressesAreSilent: false,
  stayReadyWithoutQuorum: false,
  replaceAfterMs: 60_000,
  stuckMs: 15_000,
} as const

function changeRule(name: string, change: (rule: Rule) => Rule): Undo {
  const index = rules.findIndex(rule => rule.name === name)
  return replaceMethod(rules as Rule[], index, change)
}

const skipRule = (name: string) => changeRule(name, () => () => undefined)

function changeViews(change: (view: QueryResult) => Partial<QueryResult>): Undo {
  return replaceMethod(PeerQuery.prototype, 'of', of => {
    return async function (this: PeerQuery, addresses, signal) {
      const view = await of.call(this, addresses, signal)
      return { ...view, ...change(view) }
    }
  })
}

function changeHealth(change: (health: Health) => Health): Undo {
  return replaceMethod(LocalPeer.prototype, 'health', health => {
    return function (this: LocalPeer) {
      return change(health.call(this))
    }
  })
}

function together(...undos: Undo[]): Undo {
  return () => {
    for (const undo of undos) undo()
  }
}

export const rolloutMutants: readonly RolloutMutant[] = [
  {
    name: 'a voter that stops keeps its vote',
    row: 'P7',
    seed: 1,
    aim: { ...SMALL, kind: 'hosts', addresses: 'new', steps: ['surge'] },
    apply: () => skipRule('handOver'),
  },
  {
    name: 'votes go to temporary members like to any other',
    row: 'P7',
    seed: 41,
    aim: { ...SMALL, kind: 'statefulset', size: 5, steps: ['rollingRestart', 'toZero'] },
    apply: () =>
      together(
        skipRule('preferPermanent'),
        replaceMethod(EnsembleHealth.prototype, 'hasPermanentQuorum', () => () => true),
      ),
  },
  {
    name: 'a vote goes to a member that stops too',
    row: 'P13',
    seed: 3,
    aim: { ...SMALL, kind: 'memory', sizeMax: 7, networkMs: 0.3, diskMs: 0.3, steps: ['scaleDownAtOnce'] },
    apply: () =>
      changeRule('releaseVoters', rule => ensemble => {
        const isUp = (member: Member) => ensemble.seen(member).caughtUp
        const plan = rule(Object.assign(ensemble, { standbys: ensemble.nonVoters.filter(isStandby), isUp }))
        return typeof plan === 'object' ? { ...plan, cleared: [] } : plan
      }),
  },
  {
    name: 'a silent address counts as one without a member',
    row: 'P8',
    seed: 1,
    aim: { ...SMALL, kind: 'memory', steps: ['cutOff'] },
    apply: () => changeViews(() => ({ silent: [] })),
  },
  {
    name: 'the leader takes each departure as it comes, also its own',
    row: 'P9',
    seed: 4,
    aim: { ...SMALL, kind: 'memory', sizeMax: 12, networkMs: 0.3, diskMs: 0.3, steps: ['scaleDownAtOnce'] },
    apply: () =>
      together(
        replaceGetter(Departures.prototype, 'isGathering', () => () => false),
        replaceMethod(Departures.prototype, 'expectsMore', () => () => false),
      ),
  },
  {
    name: 'a newcomer at the address of a voter waits for replaceAfterMs',
    row: 'P10',
    seed: 1,
    aim: { ...SMALL, kind: 'hosts', addresses: 'own', steps: ['newDisks'] },
    apply: () => skipRule('succeedAtAddress'),
  },
  {
    name: 'a member that serves is safe to stop',
    row: 'P11',
    seed: 1,
    aim: { ...SMALL, kind: 'hosts', steps: ['drain'] },
    apply: () => changeHealth(health => ({ ...health, safeToStop: health.ok })),
  },
  {
    name: 'a majority that restarts counts as lost',
    row: 'O6',
    seed: 2,
    aim: { ...SMALL, kind: 'hosts', steps: ['allAtOnce'] },
    apply: () =>
      changeHealth(health => {
        const causes = health.causes.map(each =>
          each.code === 'no-quorum' ? { ...each, code: 'majority-lost' as const } : each,
        )
        return { ...health, causes }
      }),
  },
  {
    name: 'the readiness probe forgets that a pod has served',
    row: 'O7',
    seed: 1,
    aim: { ...SMALL, kind: 'statefulset', stayReadyWithoutQuorum: true, steps: ['lostMajority'] },
    apply: () =>
      replaceMethod(Readiness.prototype, 'of', of => (health, options) => of.call(new Readiness(), health, options)),
  },
  {
    name: 'a recovery takes the oldest copy',
    row: 'P2',
    seed: 1,
    aim: { ...SMALL, kind: 'hosts', steps: ['lostMajority'] },
    apply: () =>
      replaceGetter(Recovery.prototype, 'report', report => {
        return function (this: Recovery) {
          const { copy, ...rest } = report.call(this) as Recovery['report']
          return { ...rest, copy: { ...copy, epoch: 900 - copy.zxid.counter } }
        }
      }),
  },
  {
    name: 'the other survivors stay in the ensemble that a recovery has replaced',
    row: 'P12',
    seed: 1,
    aim: { ...SMALL, kind: 'memory', steps: ['lostMajority'] },
    apply: () => replaceMethod(Succession.prototype, 'supersede', () => async () => ({ kind: 'recovered' }) as const),
  },
  {
    name: 'an ensemble on empty disks begins in epoch 1',
    row: 'J6',
    seed: 1,
    aim: { ...SMALL, kind: 'scratch', steps: ['toZero'] },
    apply: () => replaceGetter(EpochKeeper.prototype, 'floor', () => () => 1),
  },
  {
    name: 'a recovery skips a thousand epochs, and runs ahead of the clock',
    row: 'J6',
    seed: 1,
    aim: { ...SMALL, kind: 'memory', steps: ['lostMajority', 'toZero'] },
    apply: () =>
      replaceMethod(Succession.prototype, 'found', found => {
        return function (this: Succession, list) {
          return found.call(this, { ...list, version: { ...list.version, epoch: list.version.epoch + 1000 } })
        }
      }),
  },
]
