/**
 * Which requests the connected server supports.
 * A server closes the connection on an unknown opcode, so the client never sends one.
 */
import type { SessionId } from '../../../model/ids.ts'
import type { ClientRequest } from '../../../model/messages/request.ts'
import { fitsText } from '../../jute/reconfig-text.ts'

/** Each level supports all requests of the lower levels. */
export const Level = { zookeeper34: 0, zookeeper35: 1, zookeeper36: 2, zookeeper37: 3, vivarium: 4 } as const
export type Level = (typeof Level)[keyof typeof Level]

export interface ServerCapabilities {
  readonly level: Level
  readonly session: SessionId
}

/** The lowest level that supports this request. */
export function levelFor(request: ClientRequest): Level {
  switch (request.kind) {
    case 'multi':
      return request.steps.reduce<number>((level, step) => Math.max(level, levelFor(step)), 0) as Level
    case 'check':
      return request.read === undefined ? Level.zookeeper34 : Level.vivarium
    case 'create':
      return request.lifetime === undefined ? Level.zookeeper34 : Level.zookeeper35
    case 'checkWatches':
    case 'removeWatches':
      return Level.zookeeper35
    case 'addWatch':
    case 'setWatches':
    case 'multiRead':
    case 'getEphemerals':
    case 'countDescendants':
      return Level.zookeeper36
    case 'reconfig':
      return fitsText(request.change ?? {}) ? Level.zookeeper35 : Level.vivarium
    case 'whoAmI':
      return Level.zookeeper37
    default:
      return Level.zookeeper34
  }
}
