import { expect } from 'chai'
import { readZooCfg } from '../../../../lib/cli/zoo-cfg/zoo-cfg.ts'
import { resolvePeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'

describe('the option autopilot', () => {
  const resolved = (more: object) =>
    resolvePeerOptions({
      dataDir: ':memory:',
      transport: memory({ network: memoryNetwork(), name: '1' }),
      join: 'memory://2',
      autopilot: true,
      ...more,
    })

  it('takes its defaults from the other options', () => {
    const defaults = { voters: 3, replaceAfterMs: 60_000, promoteAfterMs: 2000, stay: 'temporary', leaveOnClose: true }
    expect(resolved({}).autopilot).to.deep.equal(defaults)
    expect(resolved({ bootstrap: { expect: 5 }, dataDir: 'd' }).autopilot).to.include({
      voters: 5,
      leaveOnClose: false,
    })
  })

  it('derives stay and leaveOnClose from each other', () => {
    const of = (autopilot: object, more: object = { dataDir: 'd' }) => resolved({ autopilot, ...more }).autopilot
    expect(of({})).to.include({ stay: 'permanent', leaveOnClose: false })
    expect(of({ stay: 'temporary' })).to.include({ leaveOnClose: true })
    expect(of({ leaveOnClose: true })).to.include({ stay: 'temporary' })
    expect(of({ stay: 'temporary', leaveOnClose: false })).to.include({ stay: 'temporary', leaveOnClose: false })
    const listedInMemory = { id: 1, members: { 1: 'memory://1' } }
    expect(of({}, listedInMemory)).to.include({ stay: 'temporary', leaveOnClose: false })
    expect(() => of({ stay: 'long' })).to.throw(/autopilot.stay must be .*permanent.* or .*temporary/)
  })

  it('names every invalid value', () => {
    expect(() => resolved({ autopilot: { voters: 4, replaceAfterMs: 0, zone: 'a', leaveOnClose: 1 } }))
      .to.throw(/voters must be 1, 3, 5 or 7.*replaceAfterMs must.*zone is not an option.*leaveOnClose must/)
      .with.property('code', 'BAD_OPTIONS')
    expect(() => resolved({ autopilot: 'on' })).to.throw('autopilot must be true, false or an object')
    expect(() => resolved({ reconfigEnabled: false })).to.throw('reconfigEnabled')
  })

  it('is read from zoo.cfg', () => {
    const read = (line: string) => readZooCfg(`dataDir=:memory:\nvivarium.autopilot.voters=5\n${line}`, String, String)
    expect(read('vivarium.autopilot=true').options.autopilot).to.deep.equal({ voters: 5 })
    const temporary = read('vivarium.autopilot=true\nvivarium.autopilot.stay=temporary')
    expect(temporary.options.autopilot).to.deep.equal({ voters: 5, stay: 'temporary' })
    expect(read('').warnings).to.include('vivarium.autopilot.voters has no effect without vivarium.autopilot=true')
  })
})
