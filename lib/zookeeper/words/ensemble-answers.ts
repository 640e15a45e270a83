/**
 * The AdminServer's commands about the ensemble: its members, its leader, and the state of this peer.
 * In read-only mode a peer answers as if it had no ensemble.
 */

import type { ServerFacts } from '../../host/status/server-facts.js'
import type { MemberReport } from '../../host/status/status-report.js'
import { formatZxid } from '../../model/zxid.js'
import { hostAndPort } from '../server/listening.js'
import type { JsonObject } from './json-text.js'
import type { ServerView } from './server-view.js'

export function leader(view: ServerView, report: ServerFacts): JsonObject {
  const members = membersOf(view, report)
  if (members.length === 0) return { error: 'server is not initialized' }
  const leading = members.find(({ id }) => id === report.leader)
  return {
    is_leader: leading?.self === true,
    leader_id: leading?.id ?? -1,
    leader_ip: leading === undefined ? '' : peerAddress(leading).replace(/:\d+$/, ''),
  }
}

/** The observers that are sent every commit. Only the leader knows them. */
export function observers({ lists }: ServerView, { leadership }: ServerFacts): JsonObject {
  if (leadership === undefined) return { synced_observers: 0, observers: [] }
  const linked = [...lists.members()].filter(({ role, connected }) => role === 'observer' && connected)
  return {
    synced_observers: leadership.observers,
    observers: linked.map(each => ({ remote_socket_address: peerAddress(each), sid: each.id })),
  }
}

/** A peer knows only the address of its own client port. */
export function votingView(view: ServerView, report: ServerFacts): JsonObject {
  const voters = membersOf(view, report).filter(({ role }) => role === 'participant')
  const entries = voters.map(each => {
    const at = [peerAddress(each)]
    const client = each.self ? clientAddress(view) : ''
    return [
      each.id,
      { server_addresses: at, election_addresses: at, client_address: client, learner_type: each.role },
    ] as const
  })
  return { current_config: Object.fromEntries(entries) }
}

/** A peer that serves clients is always in the last phase of Zab. */
export function zabState(view: ServerView, report: ServerFacts): JsonObject {
  const { leader, zxid } = report
  const own = membersOf(view, report).find(({ self }) => self)
  if (own === undefined) return { voting: false, zabstate: '' }
  return {
    myid: own.id,
    is_leader: own.id === leader,
    quorum_address: { all_addresses: [peerAddress(own)] },
    election_address: { all_addresses: [peerAddress(own)] },
    client_address: clientAddress(view),
    voting: own.role === 'participant',
    last_zxid: formatZxid(zxid),
    zab_epoch: zxid.epoch,
    zab_counter: zxid.counter,
    zabstate: 'broadcast',
  }
}

function membersOf({ lists }: ServerView, { mode }: ServerFacts): readonly MemberReport[] {
  return mode === 'read-only' ? [] : [...lists.members()]
}

function clientAddress({ address }: ServerView): string {
  return address === undefined ? '' : hostAndPort(address)
}

/** Without the scheme: `127.0.0.1:2888`. */
function peerAddress({ address }: MemberReport): string {
  return address.replace(/^\w+:\/\//, '')
}
