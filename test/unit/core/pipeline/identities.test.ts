import { expect } from 'chai'
import { OPEN_ACL_UNSAFE, Permission } from '../../../../lib/model/tree/acl.ts'
import { PERSISTENT } from '../../../../lib/model/tree/create-mode.ts'
import { create, PipelineWorld } from './pipeline-world.ts'

const alice = { scheme: 'digest', id: 'alice:h' }
const bob = { scheme: 'digest', id: 'bob:h' }
const hers = [{ ...alice, perms: Permission.ALL }]

describe('identities of an attachment', () => {
  let w: PipelineWorld
  const ask = (cxid: number, path: string) => w.ask(1, cxid, { ...create(path).request })
  beforeEach(() => {
    w = new PipelineWorld()
    w.lead()
  })

  it('go with the requests behind the auth, and not with those before it', () => {
    w.attachNew(1, [bob])
    ask(1, '/a')
    w.ask(1, 2, { kind: 'authenticated', identities: [alice] })
    ask(3, '/b')
    expect(w.submitted.map(({ cxid, identities }) => [cxid, identities])).to.deep.equal([
      [1, [bob]],
      [3, [bob, alice]],
    ])
  })

  it('are those at the time of the request, also when it is resubmitted', () => {
    w.attachNew(1, [])
    ask(1, '/a')
    w.ask(1, 2, { kind: 'authenticated', identities: [alice] })
    w.pipeline.attachments.alone(0)
    w.submitted = []
    w.lead()
    expect(w.submitted.map(({ identities }) => identities)).to.deep.equal([[]])
  })

  it('are checked for a read as they were when it arrived', () => {
    const session = w.attachNew(1, [])
    const mine = create('/mine', hers)
    w.ask(1, 1, mine.request)
    w.ask(1, 2, { kind: 'getData', path: '/mine', watch: false })
    w.ask(1, 3, { kind: 'authenticated', identities: [alice] })
    w.ask(1, 4, { kind: 'getData', path: '/mine', watch: false })
    w.apply(session, 1, mine.txn)
    expect(w.said()).to.deep.equal(['1: 1 created', 'audit', '1: 2 error', '1: 3 done', '1: 4 data'])
  })

  it('contain no duplicates', () => {
    w.attachNew(1, [alice])
    w.ask(1, 1, { kind: 'authenticated', identities: [alice, bob] })
    w.ask(1, 2, { kind: 'authenticated', identities: [bob] })
    ask(3, '/a')
    expect(w.submitted[0]!.identities).to.deep.equal([alice, bob])
    expect(w.said()).to.deep.equal(['1: 1 done', '1: 2 done'])
  })

  it('W7: decide which later events it receives', () => {
    const session = w.attachNew(1, [])
    const other = w.attachNew(2)
    w.apply(other, 1, create('/mine', hers).txn)
    w.said()
    w.ask(1, 1, { kind: 'addWatch', path: '/', mode: 'persistentRecursive' })
    const set = (cxid: number) =>
      w.apply(other, cxid, { kind: 'setData', path: '/mine', data: null, version: cxid, replaces: w.last })
    set(2)
    w.ask(1, 2, { kind: 'authenticated', identities: [alice] })
    set(3)
    expect(session).to.not.equal(other)
    const reported = w.said().filter(line => line.startsWith('1: '))
    expect(reported).to.deep.equal(['1: 1 done', '1: 2 done', '1: dataChanged /mine'])
  })

  it('are not the session’s: another attachment of it begins with its own', () => {
    const session = w.attachNew(1, [])
    w.ask(1, 1, { kind: 'authenticated', identities: [alice] })
    const password = w.replica.sessions.get(session)!.password
    w.attach(2, { resume: { session, password }, identities: [bob] })
    w.pipeline.revalidated({ kind: 'revalidated', session, valid: true, proposed: w.last }, w.now)
    const request = { kind: 'create', path: '/a', data: null, mode: PERSISTENT, acl: OPEN_ACL_UNSAFE } as const
    w.ask(2, 1, request)
    expect(w.submitted.map(({ identities }) => identities)).to.deep.equal([[bob]])
  })
})
