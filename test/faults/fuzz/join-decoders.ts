/** The decoders of join requests and their responses. */
import { chooseInitialVoters, initialMemberConfig } from '../../../lib/fleet/join/initial-voters.ts'
import { decodeJoinRequest, decodeJoinResponse, encodeJoinMessage } from '../../../lib/fleet/join/message-codec.ts'
import type { JoinRequestBody, JoinResponse } from '../../../lib/host/contracts/join-messages.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import { joiningPeer } from '../../unit/fleet/join/joining-peers.ts'
import type { Decoder } from './decoder.ts'

const joining = joiningPeer(1, { zone: 'zöne', clientAddress: '[::1]:2181' })
const initialVoters = chooseInitialVoters([joining, joiningPeer(2), joiningPeer(3)], 3)
const ballot = { round: 7, by: joining.self.incarnation }
const plan = { ballot, initialVoters }
const memberConfig = initialMemberConfig(initialVoters, initialVoters[0]!.id)

const questions: readonly JoinRequestBody[] = [
  { kind: 'query' },
  { kind: 'prepare', ballot },
  { kind: 'accept', plan },
  { kind: 'admit', bootstrapId: 'f00d' },
]
const answers: readonly JoinResponse[] = [
  {
    ...joining,
    knows: ['memory://2'],
    acceptor: { promised: ballot, accepted: plan, chosen: initialVoters, witness: true },
  },
  { kind: 'member', ...memberConfig, serving: false, initialVoters },
  { kind: 'admitted', memberConfig },
  { kind: 'displaced' },
  { kind: 'refused', reason: 'it has no quorum' },
]
const json = { encode: encodeJoinMessage, loose: true, isTyped: (error: unknown) => hasCode(error, 'PROTOCOL_ERROR') }

export const joinDecoders: readonly Decoder[] = [
  {
    ...json,
    name: 'join request',
    samples: () => questions.map(each => encodeJoinMessage({ ...each, ensemble: 'fuzz', from: joining.self })),
    decode: decodeJoinRequest,
  },
  { ...json, name: 'join response', samples: () => answers.map(encodeJoinMessage), decode: decodeJoinResponse },
]
