/**
 * Turns what Zab asks (zab/zab-dependencies.ts) into effects in the outbox. Before a link is given up, peer.ts is asked to
 * forget it. Made by peer.ts.
 */
import type { LinkId, OperationNumber } from '../model/ids.js'
import type { Outbox } from './outbox.js'
import type { ZabPort } from './zab/zab-dependencies.js'

/**
 * @param forget removes the link. False when it was removed before.
 * @param checkpoint makes a checkpoint of the present state.
 */
export function zabOutlet(
  outbox: Outbox,
  forget: (link: LinkId) => boolean,
  checkpoint: () => OperationNumber,
): ZabPort {
  return {
    checkpoint,
    send: outbox.send.bind(outbox),
    append: outbox.append.bind(outbox),
    truncate: outbox.truncate.bind(outbox),
    saveEpochs: outbox.saveEpochs.bind(outbox),
    installSnapshot: outbox.installSnapshot.bind(outbox),
    report: outbox.report.bind(outbox),
    sendHistory: (link, after, upTo, as) => outbox.put({ kind: 'sendHistory', link, after, upTo, as }),
    sendSnapshot: (link, upTo, as) => outbox.put({ kind: 'sendSnapshot', link, upTo, as }),
    disconnect: (link, reason) => {
      if (forget(link)) outbox.put({ kind: 'disconnect', link, reason })
    },
  }
}
