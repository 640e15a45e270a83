/** Mutants of joining and bootstrap, most with a seed of first-start.ts that kills them. */
import { BootstrapBallot } from '../../../lib/fleet/join/initial-voters.ts'
import { JoinState } from '../../../lib/fleet/join/join-state.ts'
import { PeerQuery, type QueryResult } from '../../../lib/fleet/join/peer-query.ts'
import { VirtualStorage } from '../../../lib/testing/virtual/virtual-storage.ts'
import { type Mutant, replaceMethod } from '../mutants/mutant.ts'

function changeViews(change: (view: QueryResult) => Partial<QueryResult>): () => void {
  return replaceMethod(PeerQuery.prototype, 'of', of => {
    return async function (this: PeerQuery, addresses, signal) {
      const view = await of.call(this, addresses, signal)
      return { ...view, ...change(view) }
    }
  })
}

export const bootstrapMutants: readonly (Mutant & { readonly seed: number })[] = [
  {
    name: 'an address that does not answer is taken for empty',
    rows: ['J1'],
    seed: 2,
    apply: () => changeViews(() => ({ silent: [] })),
  },
  {
    name: 'only peers with bootstrap vote on the founders',
    rows: ['J1'],
    seed: 3,
    apply: () => changeViews(({ joiningPeers }) => ({ joiningPeers: joiningPeers.filter(({ expect }) => expect) })),
  },
  {
    name: 'a proposer ignores the plan that was accepted before',
    rows: ['J1'],
    seed: 3,
    apply: () =>
      replaceMethod(BootstrapBallot.prototype, 'decide', decide => {
        return async function (this: BootstrapBallot, wanted, signal) {
          return (await decide.call(this, wanted, signal)) && wanted
        }
      }),
  },
  {
    name: 'pledges do not reach the disk',
    rows: ['J1'],
    seed: 3,
    apply: () =>
      replaceMethod(VirtualStorage.prototype, 'saveNote', save => {
        return function (this: VirtualStorage, name, text) {
          return save.call(this, name, JSON.stringify({ ...JSON.parse(text), pledges: {} }))
        }
      }),
  },
]

/** For scripted.test.ts. */
export const scriptedBugs: readonly Mutant[] = [
  {
    name: 'an ensemble without a quorum is taken for none',
    rows: ['J1'],
    apply: () =>
      changeViews(({ members }) =>
        members.length === 0 || members.some(({ serving, initialVoters }) => serving || initialVoters)
          ? {}
          : { members: [], silent: [] },
      ),
  },
  {
    name: 'a newcomer does not note that it has met a member',
    rows: ['J1'],
    apply: () =>
      replaceMethod(JoinState.prototype, 'learn', learn => {
        return async function (this: JoinState, fact) {
          if (!fact.witness) await learn.call(this, fact)
        }
      }),
  },
]
