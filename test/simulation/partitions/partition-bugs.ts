/** Mutants of elections in a partial partition. Each leaves out one of the rules that together give L1. */
import { Campaign } from '../../../lib/core/election/campaign.ts'
import { QuorumCheck } from '../../../lib/core/liveness/quorum-check.ts'
import { Roles } from '../../../lib/core/roles.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import type { Bug } from '../scripted/played.ts'

export const noCampaign: Bug = {
  name: 'a voter never asks for votes itself',
  rows: ['L1'],
  apply: () => replaceMethod(Campaign.prototype, 'tick', () => () => false),
}

export const noQuorumCheck: Bug = {
  name: 'a leader without a quorum keeps its followers until syncLimit',
  rows: ['L1'],
  apply: () => replaceMethod(QuorumCheck.prototype, 'tick', () => () => false),
}

export const grantsToOlderLogs: Bug = {
  name: 'a voter grants its vote whatever the log of the candidate is',
  rows: ['L1'],
  apply: () =>
    replaceMethod(Roles.prototype, 'onMessage', onMessage => {
      return function (this: Roles, peer, link, message, now) {
        const newest = { kind: 'voteRequest', zxid: ZERO, epoch: Number.MAX_SAFE_INTEGER } as const
        onMessage.call(this, peer, link, message.kind === 'voteRequest' ? newest : message, now)
      }
    }),
}

export const winsWithoutGrants: Bug = {
  name: 'a candidate counts the voters that it has asked',
  rows: ['E4'],
  apply: () =>
    replaceMethod(Campaign.prototype, 'tick', tick => {
      return function (this: Campaign, now, isEligible) {
        for (const id of [1, 2, 3, 4, 5]) this.onGrant(id as Parameters<Campaign['onGrant']>[0])
        return tick.call(this, now, isEligible)
      }
    }),
}
