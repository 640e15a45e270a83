/** `vivarium recover --peer`, for a running ensemble. data-directory.ts has the form for a stopped peer. */
import type { JoinResponse, SendRequest } from '../../../host/contracts/join-messages.ts'
import { isRecoveryId } from '../../../model/members/lineage.ts'
import { formatServer } from '../../../zookeeper/client/connect-string.ts'
import { type Call, command, refuse } from '../../command.ts'
import { UNAVAILABLE } from '../../exit-codes.ts'
import { connectionFlags, connectionOf, FlagsAndVariables, storeIn } from '../../server-flags.ts'

export const recoverRunning = command({
  name: 'recover',
  summary: 'recovers a running ensemble with join, after the permanent loss of a majority',
  details: `Without --consent it prints the best copy, what may be lost and the token, and changes nothing.
It uses the port of the peers. If that has TLS, give the token to the option recover of a peer instead.`,
  operands: [],
  flags: {
    peer: { value: 'ADDRESS', help: 'any peer that runs, like tcp://10.0.0.1:2888 (the members in VIVARIUM_STORE)' },
    ensemble: { value: 'NAME', help: "the ensemble's name (VIVARIUM_ENSEMBLE, or vivarium)" },
    'secret-file': connectionFlags['secret-file'],
    consent: { value: 'TOKEN', help: 'accepts the loss that has this token' },
  },
  examples: [
    'vivarium recover --peer tcp://10.0.0.1:2888 --ensemble shop --secret-file /etc/shop/secret',
    'vivarium recover --peer tcp://10.0.0.1:2888 --secret-file secret --consent 0x20000000c-1a2b3c4d5e6f',
  ],
  exitCodes: { 1: 'refused', [UNAVAILABLE]: 'no member answers' },
  async run({ flags, env, out, signal }) {
    const { peer, consent } = flags
    const variables = new FlagsAndVariables(flags, env)
    const ensemble = variables.text('VIVARIUM_ENSEMBLE') ?? 'vivarium'
    if (consent !== undefined && !isRecoveryId(consent))
      refuse(`--consent ${JSON.stringify(consent)} is no token. Run the command without it to get one`)
    const peers = peer === undefined ? await recordedPeers({ flags, env, signal }) : [peer]
    const transport = await transportFor(peers[0]!, variables)
    try {
      const { systemClock } = await import('../../../platform/clock.ts')
      const { requester } = await import('../../../fleet/join/exchange.ts')
      const { requestRecovery } = await import('../../../fleet/join/recovery/requests.ts')
      // A joining peer remembers the sender's address, so the command gives one that exists.
      const senderAt = (address: string) =>
        requester({ ensemble, clock: systemClock(), transport }, () => ({ incarnation: '0'.repeat(32), address }))
      const found = await Promise.all(peers.map(each => memberAt(each, senderAt(each), signal)))
      const member = found.find(each => typeof each === 'string') ?? found[0]!
      const answer =
        typeof member === 'string' ? await requestRecovery(senderAt(member), member, consent, signal) : member
      signal.throwIfAborted()
      for (const line of describe(answer, consent)) out.line(line)
      if (typeof member !== 'string') return UNAVAILABLE
      return answer.kind === (consent === undefined ? 'loss' : 'recovered') ? 0 : 1
    } finally {
      await transport.close()
    }
  },
})

type SecretCall = Call<Pick<typeof connectionFlags, 'secret-file'>>

async function recordedPeers({ flags, env, signal }: Pick<SecretCall, 'flags' | 'env' | 'signal'>): Promise<string[]> {
  const server = storeIn(env) ?? refuse('recover needs a DIRECTORY, --peer ADDRESS or VIVARIUM_STORE')
  const { withMembers } = await import('../../fleet-connection.ts')
  return withMembers(connectionOf({ ...flags, server }, env), signal, async members => members.map(formatServer))
}

/** It only dials. */
async function transportFor(address: string, variables: FlagsAndVariables) {
  const { tcp } = await import('../../../../transports/tcp/index.ts')
  const secretFile = variables.text('VIVARIUM_SECRET_FILE')
  const secret = secretFile === undefined ? variables.secrets('VIVARIUM_SECRET').map(line => line.trim()) : []
  const transport = tcp({
    port: 0,
    ...(secretFile !== undefined && { secretFile }),
    ...(secret.length > 0 && { secret }),
  })
  if (!transport.understands(address)) refuse(`--peer ${JSON.stringify(address)} is no address like tcp://HOST:PORT`)
  return transport
}

/** A peer that waits to join leads to the members that it has found. */
async function memberAt(peer: string, sendRequest: SendRequest, signal: AbortSignal): Promise<string | JoinResponse> {
  const answer = await sendRequest(peer, { kind: 'query' }, signal)
  if (answer.kind === 'member') return peer
  if (answer.kind !== 'joining') return answer
  const answers = await Promise.all(answer.knows.map(at => sendRequest(at, { kind: 'query' }, signal)))
  const reason = `${peer} has no data, and has found no member. If no copy is left, restore a backup`
  return answer.knows[answers.findIndex(({ kind }) => kind === 'member')] ?? { kind: 'refused', reason }
}

function describe(answer: JoinResponse, consent: string | undefined): readonly string[] {
  if (answer.kind === 'recovered') return ['recovered: the best copy leads, and empty peers can join']
  if (answer.kind !== 'loss') return [`not recovered: ${answer.kind === 'refused' ? answer.reason : answer.kind}`]
  const { message, token } = answer.loss
  return [
    ...(consent === undefined ? [] : [`not recovered: ${consent} does not name the present loss`]),
    message,
    'those voters may still run and serve, if these members are only cut off. A lock would then have two holders',
    `nothing has been changed. If the data of those voters are lost for good, stop them, and add: --consent ${token}`,
  ]
}
