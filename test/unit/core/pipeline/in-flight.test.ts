import { expect } from 'chai'
import type { SessionId } from '../../../../lib/model/ids.ts'
import type { Request } from '../../../../lib/model/messages/request.ts'
import { create, PipelineWorld } from './pipeline-world.ts'

describe('requests in flight to the leader', () => {
  let world: PipelineWorld
  let sessions: SessionId[]
  /** Two of these are too many, and 100 bytes are small. */
  const inFlightBytesMax = 100 * 8192
  const large = (path: string): Request => ({ ...create(path).request, data: new Uint8Array(500_000) }) as Request
  const submitted = (): string[] =>
    world.submitted.map(({ session, cxid }) => `${sessions.indexOf(session) + 1}: ${cxid}`)
  const apply = (client: number, cxid: number, path: string): void =>
    world.apply(sessions[client - 1]!, cxid, create(path).txn)

  beforeEach(() => {
    world = new PipelineWorld({ inFlightBytesMax })
    world.lead()
    sessions = [1, 2, 3].map(client => world.attachNew(client))
    world.submitted = []
  })

  it('R2: are bounded in bytes: the next large ones wait, small ones of other clients do not', () => {
    world.ask(1, 1, large('/a'))
    world.ask(2, 1, large('/b'))
    world.ask(3, 1, { kind: 'delete', path: '/x', version: -1 })
    expect(submitted()).to.deep.equal(['1: 1', '3: 1'])
    apply(1, 1, '/a')
    expect(submitted()).to.deep.equal(['1: 1', '3: 1', '2: 1'])
  })

  it('C2: keep the order of each client whatever their size, and waiting clients resume in FIFO order', () => {
    world.ask(1, 1, large('/a'))
    world.ask(2, 1, large('/b'))
    world.ask(1, 2, large('/c'))
    world.ask(2, 2, { kind: 'delete', path: '/b', version: -1 })
    expect(submitted()).to.deep.equal(['1: 1'])
    apply(1, 1, '/a')
    expect(submitted()).to.deep.equal(['1: 1', '2: 1', '2: 2'])
    apply(2, 1, '/b')
    expect(submitted()).to.deep.equal(['1: 1', '2: 1', '2: 2', '1: 2'])
  })

  it('L12: grow with the answers of a fast link', () => {
    for (let cxid = 1; cxid <= 20; cxid++)
      world.ask(1, cxid, { ...create(`/n${10 + cxid}`).request, data: new Uint8Array(60_000) } as Request)
    const inFlight = [0, 2, 4, 6, 8].map(answered => {
      for (const cxid of answered === 0 ? [] : [answered - 1, answered]) apply(1, cxid, `/n${10 + cxid}`)
      return world.submitted.length - answered
    })
    expect(inFlight).to.deep.equal([2, 2, 4, 6, 8])
  })

  it('are always at least one, however large, also behind a small one', () => {
    const huge = (path: string) => ({ ...large(path), data: new Uint8Array(2 * inFlightBytesMax) }) as Request
    world.ask(1, 1, { kind: 'delete', path: '/x', version: -1 })
    world.ask(1, 2, huge('/a'))
    world.ask(2, 1, huge('/b'))
    world.ask(3, 1, { kind: 'delete', path: '/y', version: -1 })
    expect(submitted()).to.deep.equal(['1: 1', '1: 2', '3: 1'])
    apply(1, 1, '/x')
    apply(1, 2, '/a')
    expect(submitted()).to.deep.equal(['1: 1', '1: 2', '3: 1', '2: 1'])
  })

  it('L4: are recounted under the next leader, without the clients that have left', () => {
    world.ask(1, 1, large('/a'))
    world.ask(2, 1, large('/b'))
    world.submitted = []
    world.pipeline.attachments.alone(0)
    world.lead()
    for (const session of sessions) world.revalidated(session, true)
    expect(submitted()).to.deep.equal(['1: 1'])
    world.leave(1)
    apply(1, 1, '/a')
    expect(submitted()).to.deep.equal(['1: 1', '2: 1'])
  })
})
