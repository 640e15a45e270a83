import { expect } from 'chai'
import { reasonIn, ZooKeeperError } from '../../../lib/model/errors.ts'
import {
  checkOptions,
  defined,
  oneOf,
  optionErrors,
  wholeNumber,
  withInherited,
} from '../../../lib/platform/option-checks.ts'

describe('option checks', () => {
  const checks = { port: wholeNumber({ min: 0, max: 9 }), mode: oneOf(['a', 'b', 3]) }

  it('lists every invalid value and unknown name, without the values', () => {
    expect(optionErrors({ port: 1.5, mode: 'secret', toString: 1 }, checks, { prefix: 'tls.' })).to.deep.equal([
      'tls.port must be a whole number from 0 to 9',
      "tls.mode must be 'a', 'b' or 3",
      'tls.toString is not an option',
    ])
  })

  it('accepts undefined for a known option that is not required', () => {
    expect(optionErrors({ port: undefined, mode: 3 }, checks)).to.deep.equal([])
    expect(optionErrors({ port: null }, checks)).to.have.length(1)
    expect(optionErrors({}, checks, { required: ['port'] })).to.have.length(1)
    expect(optionErrors({ prot: undefined }, checks)).to.deep.equal(['prot is not an option'])
    expect(optionErrors(defined({ prot: undefined }), checks)).to.deep.equal([])
  })

  it('checks inherited options only in a copy that has them, and ignores other inherited names', () => {
    const given = Object.create({ port: 10, other: 1 })
    expect(optionErrors(given, checks)).to.deep.equal([])
    expect(optionErrors(withInherited(given, checks), checks)).to.deep.equal([
      'port must be a whole number from 0 to 9',
    ])
    expect(withInherited(null, checks)).to.equal(null)
  })

  it('throws one error that names the caller', () => {
    expect(() => checkOptions('f', { a: 1, b: 2 }, checks)).to.throw('BAD_OPTIONS: f: a is not an option; b is not')
    expect(() => checkOptions('', null, checks, 'BAD_ARGUMENTS')).to.throw('BAD_ARGUMENTS: options must be an object')
    checkOptions('f', { port: 9 }, checks)
  })
})

describe('the reason of an error', () => {
  it('is the message without the code, and is not serialised', () => {
    const error = new ZooKeeperError('NO_NODE', 'get: /a')
    expect(error.reason).to.equal('get: /a')
    expect(JSON.stringify(error)).not.to.include('reason')
    expect([error, new Error('EIO: read'), 7].map(reasonIn)).to.deep.equal(['get: /a', 'EIO: read', '7'])
  })

  it("can be replaced by an application's own", () => {
    const error = Object.assign(new ZooKeeperError('NO_NODE', 'get: /a'), { reason: 'the order is unknown' })
    expect(error.reason).to.equal('the order is unknown')
  })
})
