/** Serves a peer to the application's thread until the peer ends: channels, status changes and `close`. */

import { RuntimeMeter } from '../host/metrics/runtime-meter.ts'
import type { ResolvedPeerOptions } from '../host/options/peer-options.ts'
import type { LocalPeer } from '../host/running-peer.ts'
import { Backlog, backlogLimits } from './backlog.ts'
import { ChannelServer } from './channel-server.ts'
import type { PeerMailbox } from './mailbox.ts'
import { packStatus } from './packed.ts'
import { answerCall } from './promised-calls.ts'
import { shareCorrection } from './shared-correction.ts'

/** Settles like `close()`, when the peer has closed or failed and has released its resources. */
export async function servePeer(
  mailbox: PeerMailbox,
  peer: LocalPeer,
  options: Pick<ResolvedPeerOptions, 'clock' | 'protocol' | 'transport'>,
): Promise<void> {
  new ChannelServer(mailbox, peer.host, options)
  mailbox.on({ certificates: ({ id, changes }) => answerCall(mailbox, id, () => peer.replaceCertificates(changes)) })
  mailbox.on({ leave: ({ id, timeoutMs }) => answerCall(mailbox, id, () => peer.leaveGracefully(timeoutMs)) })
  const runtime = new RuntimeMeter(options.clock, 'peer')
  const readings = async () => [...(await peer.readings()), ...runtime.read()]
  mailbox.on({ readings: ({ id }) => answerCall(mailbox, id, readings) })
  mailbox.on({ inspect: ({ id, question }) => answerCall(mailbox, id, () => peer.inspect(question)) })
  const report = () => ({ status: packStatus(peer.status()), health: peer.health() })
  mailbox.on({ report: ({ id }) => answerCall(mailbox, id, async () => report()) })
  const backlog = new Backlog(mailbox, backlogLimits.statuses)
  let isPending = false
  const sendStatus = (): void => {
    isPending = false
    mailbox.send({ kind: 'status', ...report() })
    backlog.add(1)
  }
  const [address, correction] = [options.transport?.address, shareCorrection(peer.host.parts.time)]
  mailbox.send({ kind: 'opened', ...report(), addresses: peer.addresses(), address, correction })
  await new Promise<void>(end => {
    const changed = (): void => {
      if (peer.lifecycle.ended) end()
      if (peer.lifecycle.ended || !backlog.full) sendStatus()
      else if (!isPending) {
        isPending = true
        mailbox.whenRead(sendStatus)
      }
    }
    mailbox.on({ close: () => end() })
    peer.host.onChange(changed)
    if (peer.lifecycle.ended) changed()
  })
  runtime.stop()
  await peer.close()
}
