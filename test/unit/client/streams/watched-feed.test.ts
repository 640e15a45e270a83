/** The feed of a mirror over `connect()`, with each event and each reply in an exact order. */
import { expect } from 'chai'
import type { SubtreeFeedReceiver } from '../../../../lib/client/channel/subtree-feed.ts'
import { FeedGate } from '../../../../lib/client/session/feed-gate.ts'
import type { Session } from '../../../../lib/client/session/session.ts'
import { WatchedFeed } from '../../../../lib/client/streams/watched-feed.ts'
import type { Watches, WatchObserver } from '../../../../lib/client/streams/watches.ts'
import type { Request } from '../../../../lib/model/messages/request.ts'
import type { Response } from '../../../../lib/model/messages/response.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'

const ignore = () => () => undefined

describe('the feed of a mirror that is loading', () => {
  it('C33: delays no wait for a position, and goes live only with that position', () => {
    const channel = { hasAllRights: true }
    const gate = new FeedGate(channel as never)
    const reads: Request[] = []
    const session = {
      ...{ channel, gate, attached: true, current: true, lastZxidSeen: ZERO, positions: { saw: ignore } },
      ...{ onLogin: ignore, sendInternal: (request: Request) => reads.push(request) },
    }
    const observe = (_path: string, _mode: string, observer: WatchObserver) => observer.resumed()
    const seen: string[] = []
    const receiver: SubtreeFeedReceiver = {
      snapshot: (_zxid, znodes) => void seen.push(...znodes.keys()),
      transactions: ([first]) => void seen.push(...first!.changes.map(({ path }) => path)),
      stale: isStale => void seen.push(isStale ? 'stale' : 'live'),
      ended: ignore,
    }
    const watches = { observe } as unknown as Watches
    const feed = new WatchedFeed(session as unknown as Session, watches, '/r', { presentOnly: true }, receiver)
    const answerRound = (counter: number): void => {
      for (const request of reads.splice(0)) {
        const found = request.kind === 'getData' ? { kind: 'data', data: null } : { kind: 'children', children: [] }
        gate.early.get(request)!({ zxid: zxid(1, counter), response: { ...found, stat: {} } as Response })
      }
    }
    feed.noticed({ type: 'created', path: '/r/a', zxid: undefined })
    answerRound(1)
    feed.noticed({ type: 'created', path: '/r/b', zxid: undefined })
    expect(gate.markMirrors()()).to.equal(true)
    answerRound(2)
    answerRound(2)
    expect(seen).to.deep.equal(['stale', '/r', '/r/a', '/r/b', 'live'])
  })
})
