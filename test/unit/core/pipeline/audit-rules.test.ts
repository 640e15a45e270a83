import { expect } from 'chai'
import { auditedRead, auditedWrite, type Ending } from '../../../../lib/core/pipeline/audit-rules.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import type { MultiRequest, ReadStep } from '../../../../lib/model/messages/request.ts'
import { errorResponse } from '../../../../lib/model/messages/response.ts'
import type { ErrorTxn } from '../../../../lib/model/messages/txn.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { PERSISTENT } from '../../../../lib/model/tree/create-mode.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

const who = { session: '0100000000000001' as SessionId, identities: [{ scheme: 'digest', id: 'alice:h' }] }
const at = zxid(1, 7)
const error = (code: ErrorTxn['code']): ErrorTxn => ({ kind: 'error', code })
const create = { kind: 'create', path: '/a', data: null, acl: OPEN_ACL_UNSAFE, mode: PERSISTENT } as const
const usual = { ending: 'closed', ephemerals: [], all: false } as const
const denied = { operation: 'create', result: 'NO_AUTH', path: '/a', zxid: at, ...who }

describe('what is accounted for', () => {
  it('is a denial, and no other failure', () => {
    expect(auditedWrite(create, who, at, error('NO_AUTH'), usual)).to.deep.equal([denied])
    expect(auditedWrite(create, who, at, error('NODE_EXISTS'), usual)).to.deep.equal([])
  })

  it('is the step of a multi that was denied', () => {
    const multi: MultiRequest = { kind: 'multi', steps: [{ kind: 'check', path: '/c', version: -1 }, create, create] }
    const txn = { kind: 'multi', steps: [error('OK'), error('NO_AUTH'), error('RUNTIME_INCONSISTENCY')] } as const
    expect(auditedWrite(multi, who, at, txn, usual)).to.deep.equal([denied])
    expect(auditedWrite(multi, who, at, { kind: 'multi', steps: [] }, usual)).to.deep.equal([])
  })

  it('is the end of a session, once', () => {
    const close = { kind: 'closeSession' } as const
    const txn = { kind: 'closeSession', session: who.session } as const
    const results = (ending: Ending) =>
      auditedWrite(close, who, at, txn, { ...usual, ending, ephemerals: ['/e'] }).map(({ result }) => result)
    expect([results('closed'), results('expired'), results(undefined)]).to.deep.equal([['OK'], ['SESSION_EXPIRED'], []])
  })

  it('is every write, successful or failed, under its final path, with auditWrites', () => {
    const all = { ...usual, all: true }
    const done = { kind: 'create', path: '/a0000000001', data: null, acl: OPEN_ACL_UNSAFE, owner: undefined } as const
    const created = { ...done, parentCversion: 1 }
    const reported = (...args: Parameters<typeof auditedWrite>) =>
      auditedWrite(...args).map(({ operation, result, path }) => `${operation} ${path} ${result}`)
    expect(reported(create, who, at, created, all)).to.deep.equal(['create /a0000000001 OK'])
    expect(reported(create, who, at, error('NODE_EXISTS'), all)).to.deep.equal(['create /a NODE_EXISTS'])
    const check = { kind: 'check', path: '/c', version: 1 } as const
    const multi: MultiRequest = { kind: 'multi', steps: [check, create, create] }
    expect(reported(multi, who, at, { kind: 'multi', steps: [check, created, created] }, all)).to.have.length(2)
    const failed = [error('BAD_VERSION'), error('RUNTIME_INCONSISTENCY'), error('RUNTIME_INCONSISTENCY')]
    expect(reported(multi, who, at, { kind: 'multi', steps: failed }, all)).to.deep.equal(['check /c BAD_VERSION'])
    expect(
      reported({ kind: 'invalid', code: 'MARSHALLING_ERROR' }, who, at, error('MARSHALLING_ERROR'), all),
    ).to.deep.equal([])
    expect(
      reported(
        { kind: 'closeSession' },
        who,
        at,
        { kind: 'closeSession', session: who.session },
        { ...all, ephemerals: ['/e', '/f'] },
      ),
    ).to.deep.equal(['closeSession undefined OK', 'deleteEphemeral /e OK', 'deleteEphemeral /f OK'])
  })

  it('is every denied read, and each denied step separately', () => {
    const read = (path: string): ReadStep => ({ kind: 'getData', path, watch: false })
    expect(auditedRead(read('/a'), who, errorResponse('NO_NODE'))).to.deep.equal([])
    const steps = [read('/a'), read('/b'), read('/c')]
    const results = [errorResponse('NO_AUTH'), errorResponse('NO_NODE'), errorResponse('NO_AUTH')]
    const reported = [
      ...auditedRead(read('/d'), who, errorResponse('NO_AUTH')),
      ...auditedRead({ kind: 'multiRead', steps }, who, { kind: 'multiRead', results }),
    ]
    expect(reported.map(({ operation, path }) => `${operation} ${path}`)).to.deep.equal([
      'getData /d',
      'getData /a',
      'getData /c',
    ])
  })
})
