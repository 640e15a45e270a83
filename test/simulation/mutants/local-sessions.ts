/** Mutants of local sessions, and of the read-only service of a peer without a leader. */

import type { PrepareContext } from '../../../lib/core/operations/operation.ts'
import { create } from '../../../lib/core/operations/writes/create.ts'
import { multi } from '../../../lib/core/operations/writes/multi.ts'
import { AttachmentLifecycle } from '../../../lib/core/pipeline/attachments.ts'
import { ForwardStage } from '../../../lib/core/pipeline/forward.ts'
import { LocalSessions } from '../../../lib/core/session/local-sessions.ts'
import type { ForwardedRequest } from '../../../lib/model/messages/messages.ts'
import { falseStates, localSessions, rotting, type ScenarioChange } from '../scenario.ts'
import { changeEffects, type Mutant, replaceMethod } from './mutant.ts'

const neverUpgraded: ScenarioChange = { ...localSessions, localSessions: 'never upgraded' }

/** Treats every session as known to the leader. */
function trusting(context: PrepareContext): PrepareContext {
  const sessions = Object.create(context.sessions, { acceptsWritesOf: { value: () => true } })
  return { ...context, sessions, requester: { ...context.requester, local: false } }
}

/** Ignores every known error in a peer's state. */
function alwaysSound(): () => void {
  return replaceMethod(AttachmentLifecycle.prototype, 'tick', tick => {
    return function (this: AttachmentLifecycle, now) {
      tick.call(this, now, true)
    }
  })
}

export const localSessionMutants: readonly Mutant[] = [
  {
    name: 'a local session owns an ephemeral',
    rows: ['S10', 'S4'],
    scenario: neverUpgraded,
    apply: () => replaceMethod(create, 'prepare', prepare => (request, context) => prepare(request, trusting(context))),
  },
  {
    name: 'a local session owns an ephemeral that it made in a multi',
    rows: ['S10', 'S4'],
    scenario: neverUpgraded,
    apply: () => replaceMethod(multi, 'prepare', prepare => (request, context) => prepare(request, trusting(context))),
  },
  {
    name: 'a session is upgraded behind its first ephemeral',
    about: 'ZOOKEEPER-1863 and similar: requests of one session are reordered',
    rows: ['S10'],
    scenario: localSessions,
    apply: () =>
      replaceMethod(ForwardStage.prototype, 'submit', submit => {
        const held = new WeakMap<ForwardStage, ForwardedRequest>()
        return function (this: ForwardStage, request) {
          if (request.request.kind === 'createSession') {
            held.set(this, request)
            return
          }
          submit.call(this, request)
          const upgrade = held.get(this)
          held.delete(this)
          if (upgrade !== undefined) submit.call(this, upgrade)
        }
      }),
  },
  {
    name: 'an upgraded session stays a local one, too',
    rows: ['S2', 'C16'],
    scenario: localSessions,
    apply: () => replaceMethod(LocalSessions.prototype, 'end', () => () => {}),
  },
  {
    name: 'a peer without a leader says that it took an update',
    rows: ['C15'],
    scenario: localSessions,
    apply: () =>
      changeEffects(effects =>
        effects.map(effect =>
          effect.kind === 'reply' && effect.response.kind === 'error' && effect.response.code === 'NOT_READ_ONLY'
            ? { ...effect, response: { kind: 'done' } }
            : effect,
        ),
      ),
  },
  {
    name: 'a damaged peer without a leader gives what it has to read',
    rows: ['D3'],
    scenario: { ...rotting, localSessions: 'upgraded', clients: 6, faults: ['crash', 'isolateLeader', 'crashAll'] },
    apply: alwaysSound,
  },
  {
    name: 'a peer whose state is false gives it to read',
    rows: ['Z31', 'C5', 'C3'],
    scenario: { ...falseStates, ...localSessions, faults: ['falseState', 'isolateLeader', 'crashAll'] },
    apply: alwaysSound,
  },
]
