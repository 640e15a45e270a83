/** Groups: membership, profiles, and the effects of expiry and of other clients. */
import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { raw, text } from '../../../../lib/index.ts'
import { Group, type GroupMember } from '../../../../lib/recipes/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

export const groupSuite = suite('Group', ({ bench, it, beforeEach }) => {
  /** The lists that an observer has seen. */
  let seen: (readonly GroupMember<unknown>[])[]
  let other: Client<string>
  beforeEach(async () => {
    other = await bench.client(3, { codec: text, onExpiry: 'renew' })
    seen = []
    new Group(other, '/services/api').members$.subscribe(members => seen.push(members))
    await bench.until(() => seen.length > 0)
  })

  const groupOf = async (id: number, onExpiry: 'end' | 'renew' = 'renew') =>
    new Group(await bench.client(id, { codec: raw, onExpiry }), '/services/api')
  const names = () => (seen.at(-1) ?? []).map(({ name }) => name).join()

  it('shows its members with address, health, data and time', async () => {
    const me = await (await groupOf(1)).join({ name: 'a', address: 'http://10.0.0.7:80', data: { version: 4 } })
    await (await groupOf(2)).join({ name: 'b', health: 'down' })
    await bench.settle()
    expect(seen[0]).to.deep.equal([])
    const stat = await other.exists('/services/api/a')
    const since = new Date(stat!.ctime)
    expect(seen.at(-1)![0]).to.deep.equal({
      name: 'a',
      address: 'http://10.0.0.7:80',
      health: 'up',
      data: { version: 4 },
      since,
      path: '/services/api/a',
    })
    expect(seen.at(-1)![1]).to.include({ name: 'b', address: undefined, health: 'down', data: undefined })

    await me.update({ health: 'down' })
    await bench.settle()
    expect(seen.at(-1)![0]).to.deep.include({ address: 'http://10.0.0.7:80', health: 'down', data: { version: 4 } })
    await me.leave()
    await bench.settle()
    expect(names()).to.equal('b')
    expect(await resultOf(me.update({ health: 'up' }))).to.equal('CLOSED')
  })

  it('loses a member whose process dies or is cut off, and gets it back with its last data', {
    faults: [1, 2],
  }, async () => {
    const me = await (await groupOf(1)).join({ name: 'a' })
    await (await groupOf(2)).join({ name: 'b' })
    await me.update({ data: 'late' })
    bench.cut(1)
    await bench.until(() => names() === 'b')
    bench.heal()
    await bench.until(() => names() === 'a,b')
    expect(seen.at(-1)![0]!.data).to.equal('late')
    bench.kill(2)
    await bench.until(() => names() === 'a')
  })

  it('keeps its last list while the observer is cut off', { faults: [3] }, async () => {
    await (await groupOf(1)).join({ name: 'a' })
    await bench.until(() => names() === 'a')
    const lists = seen.length
    bench.cut(3)
    await bench.expiry()
    expect(seen).to.have.length(lists)
    bench.heal()
    await (await groupOf(2)).join({ name: 'b' })
    await bench.until(() => names() === 'a,b')
  })

  it('shows members of other clients, whatever their data', async () => {
    const zk = await bench.client(1, { codec: raw })
    const group = '/services/api'
    const bytes = (value: string) => new TextEncoder().encode(value)
    const data: [string, Uint8Array | undefined][] = [
      ['binary', Uint8Array.of(0xff, 0xfe)],
      ['curator', bytes('{"name":"api","address":"10.0.0.8","port":80}')],
      ['empty', undefined],
      ['hostile', bytes('{"address":{},"health":7,"data":null}')],
      ['text', bytes('10.0.0.9:80')],
      ['typed', bytes('{"address":"10.0.0.9:80"}')],
    ]
    await zk.create(`${group}/persistent`, undefined, { parents: true })
    for (const [name, value] of data) await zk.create(`${group}/${name}`, value, { ephemeral: true })
    await bench.settle()
    expect(names()).to.equal('binary,curator,empty,hostile,text,typed')
    expect(seen.at(-1)!.map(member => member.data)).to.deep.equal([
      undefined,
      { name: 'api', address: '10.0.0.8', port: 80 },
      undefined,
      null,
      '10.0.0.9:80',
      undefined,
    ])
    const typed = seen.at(-1)!.filter(({ address }) => address !== undefined)
    expect(typed.map(({ name, address }) => `${name} ${address}`)).to.deep.equal(['typed 10.0.0.9:80'])
    expect(new Set(seen.at(-1)!.map(({ health }) => health))).to.deep.equal(new Set(['up']))
  })

  it('waits for a name that another session has, and leaves nothing behind when that takes too long', {
    faults: [1],
  }, async () => {
    const first = await groupOf(1)
    const member = await first.join({ name: 'a' })
    const second = await groupOf(2)
    expect(await resultOf(second.join({ name: 'a', data: 'second' }, { timeout: 1_000 }))).to.equal('OPERATION_TIMEOUT')
    await member.leave()
    await bench.settle(1_000)
    expect(names()).to.equal('')

    await first.join({ name: 'a', data: 'first' })
    const waiting = second.join({ name: 'a', data: 'third' })
    bench.kill(1)
    await waiting
    await bench.settle()
    expect(seen.at(-1)!.map(member => member.data)).to.deep.equal(['third'])
  })

  it('has all clients of a process that join without a name, and only the later ones get a suffix', async () => {
    const groups = await Promise.all([1, 2, 3].map(id => groupOf(id)))
    const members = await Promise.all(groups.slice(0, 2).map(group => group.join()))
    members.push(await groups[2]!.join())
    const { name } = members[0]!
    expect(name).to.match(new RegExp(`:${process.pid}$`))
    await bench.until(() => names() === `${name},${name}-2,${name}-3`)
    await Promise.all(members.map(member => member.leave()))
  })

  it('refuses wrong arguments, and changes nothing', async () => {
    const group = await groupOf(1)
    const me = await group.join({ name: 'a' })
    const wrong = [{ name: '' }, { name: 'a/b' }, { name: '..' }, { name: 7 }, { address: 7 }, { health: 'fine' }]
    for (const each of wrong)
      expect(await resultOf(group.join(each as unknown as { name: string })), JSON.stringify(each)).to.equal(
        'BAD_ARGUMENTS',
      )
    expect(await resultOf(group.join({ name: 'b', data: 1n }))).to.equal('CODEC_ERROR')
    expect(await resultOf(me.update({ data: 1n }))).to.equal('CODEC_ERROR')
    await me.update({ health: 'down' })
    await bench.settle()
    expect(names()).to.equal('a')
    expect(() => new Group(other, 'a')).to.throw('BAD_ARGUMENTS')
  })
})
