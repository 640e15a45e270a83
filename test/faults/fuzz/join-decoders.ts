/** The decoders of join requests and their responses. */
import { chooseInitialVoters, initialMembership } from '../../../lib/host/join/initial-voters.js'
import { decodeJoinRequest, decodeJoinResponse, encodeJoinMessage } from '../../../lib/host/join/message-codec.js'
import type { JoinRequestBody, JoinResponse } from '../../../lib/host/join/messages.js'
import { hasCode } from '../../../lib/model/errors.js'
import { joiningPeer } from '../../unit/host/join/joining-peers.js'
import type { Decoder } from './decoders.js'

const joining = joiningPeer(1, { zone: 'zöne', clientAddress: '[::1]:2181' })
const founders = chooseInitialVoters([joining, joiningPeer(2), joiningPeer(3)], 3)
const ballot = { round: 7, by: joining.self.incarnation }
const plan = { ballot, founders }
const seat = initialMembership(founders, founders[0]!.id)

const questions: readonly JoinRequestBody[] = [
  { kind: 'survey' },
  { kind: 'prepare', ballot },
  { kind: 'accept', plan },
  { kind: 'admit', founding: 'f00d' },
]
const answers: readonly JoinResponse[] = [
  {
    ...joining,
    knows: ['memory://2'],
    pledges: { promised: ballot, accepted: plan, chosen: founders, witness: true },
  },
  { kind: 'member', ...seat, serving: false, founders },
  { kind: 'admitted', seat },
  { kind: 'displaced' },
  { kind: 'refused', reason: 'it has no quorum' },
]
const json = { encode: encodeJoinMessage, loose: true, isTyped: (error: unknown) => hasCode(error, 'PROTOCOL_ERROR') }

export const joinDecoders: readonly Decoder[] = [
  {
    ...json,
    name: 'inquiry',
    samples: () => questions.map(each => encodeJoinMessage({ ...each, ensemble: 'fuzz', from: joining.self })),
    decode: decodeJoinRequest,
  },
  { ...json, name: 'answer to an inquiry', samples: () => answers.map(encodeJoinMessage), decode: decodeJoinResponse },
]
