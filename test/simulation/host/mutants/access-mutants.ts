/** Mutants of a client's identities, of the events that it may receive, and of read-only service. */

import { Requests } from '../../../../lib/client/calls/requests.ts'
import { PendingCalls } from '../../../../lib/client/session/pending-calls.ts'
import { create } from '../../../../lib/core/operations/writes/create.ts'
import { ClientTable } from '../../../../lib/core/pipeline/clients.ts'
import { WatchRegistry } from '../../../../lib/core/watch/watch-registry.ts'
import { LocalChannels } from '../../../../lib/host/clients/local-channel.ts'
import { DONE } from '../../../../lib/model/messages/response.ts'
import { Authenticator } from '../../../../lib/platform/auth/authenticator.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { leaderless, somebodies } from '../host-scenario.ts'
import type { HostMutant } from './host-mutant.ts'

const movingSomebodies = { ...somebodies, roaming: 5, faults: ['moveSession', 'crash', 'resetLink'] } as const

export const clientAccessMutants: readonly HostMutant[] = [
  {
    name: 'who attaches again does not say again who it is',
    rows: ['C1', 'C5'],
    scenario: { ...movingSomebodies, faultEveryMs: 150 },
    apply: () =>
      replaceMethod(PendingCalls.prototype, 'sendFirst', sendFirst => {
        return function (this: PendingCalls, call, send) {
          if (call.request.kind !== 'auth') sendFirst.call(this, call, send)
        }
      }),
  },
  {
    name: 'whoever says to be somebody is believed',
    rows: ['C5'],
    scenario: somebodies,
    apply: () =>
      replaceMethod(Authenticator.prototype, 'authenticate', authenticate => {
        return function (this: Authenticator, scheme, auth, connection) {
          return authenticate.call(this, scheme, auth, connection) ?? []
        }
      }),
  },
  {
    name: 'a watch tells of what its client may not read',
    rows: ['W7'],
    scenario: somebodies,
    apply: () =>
      replaceMethod(WatchRegistry.prototype, 'fire', fire => {
        return function (this: WatchRegistry, changes, zxid) {
          fire.call(this, changes, zxid, () => true)
        }
      }),
  },
  {
    name: 'the reads of a multiRead are of several moments',
    rows: ['C5'],
    scenario: somebodies,
    apply: () =>
      replaceMethod(Requests.prototype, 'multiRead', multiRead => {
        const oneByOne: typeof multiRead = async function (this: Requests, ops, scope, read) {
          const results = []
          for (const each of ops) results.push(...(await multiRead.call(this, [each], scope, read as never)))
          return results as never
        }
        return oneByOne as never
      }),
  },
  {
    name: 'an update that a peer without a leader refuses is told to be done',
    rows: ['C15', 'C6'],
    scenario: leaderless,
    apply: () =>
      replaceMethod(LocalChannels.prototype, 'perform', perform => {
        return function (this: LocalChannels, effect) {
          const refuses =
            effect.kind === 'reply' && effect.response.kind === 'error' && effect.response.code === 'NOT_READ_ONLY'
          perform.call(this, refuses ? { ...effect, response: DONE } : effect)
        }
      }),
  },
  {
    name: 'a peer keeps whom it served without a leader',
    rows: ['W10'],
    scenario: leaderless,
    apply: () =>
      replaceMethod(ClientTable.prototype, 'all', all => {
        return function (this: ClientTable) {
          return all.call(this).filter(({ readOnly }) => !readOnly)
        }
      }),
  },
  {
    name: 'a local session owns ephemerals',
    rows: ['S4', 'S10'],
    scenario: leaderless,
    apply: () =>
      replaceMethod(create, 'prepare', prepare => (request, context) => {
        const sessions = Object.create(context.sessions, { acceptsWritesOf: { value: () => true } })
        return prepare(request, { ...context, sessions, requester: { ...context.requester, local: false } })
      }),
  },
]
