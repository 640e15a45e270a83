/** What the streams make of data that do not decode, and how often they decode. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { json } from '../../../../lib/client/values/codec.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

describe('decoding in streams', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/a', '1')
  })
  afterEach(() => closeWorld(w))

  it("C17: with onInvalid: 'report', data$ and subtree$ report a bad znode and go on", async () => {
    const zk = w.zk.withCodec(json)
    const data = record(zk.data$('/a', { onInvalid: 'report' }))
    const subtree = record(zk.subtree$('/a', { onInvalid: 'report' }))
    const strict = record(zk.data$('/a'))
    for (const value of ['{', '2']) {
      await settled()
      w.ensemble.set('/a', value)
    }
    await settled()
    for (const states of [data.values, subtree.values.map(({ znodes }) => znodes.get('/a')!)])
      expect(states.map(({ value, invalid }) => value ?? invalid?.code)).to.deep.equal([1, 'CODEC_ERROR', 2])
    expect([data.ends, subtree.ends, strict.ends, w.channel.warnings]).to.deep.equal([[], [], ['CODEC_ERROR'], []])
  })

  it('by default ends them with an error that names the option', async () => {
    w.ensemble.set('/a', '{')
    for (const name of ['data$', 'subtree$'] as const) {
      const error = await refused(firstValueFrom<unknown>(w.zk.withCodec(json)[name]('/a')), 'CODEC_ERROR')
      expect(error.message).to.include(`by the json codec. With { onInvalid: 'report' }, ${name} reports`)
      expect([error.path, error.cause instanceof SyntaxError]).to.deep.equal(['/a', true])
    }
  })

  it('refuses another value of onInvalid', async () => {
    await refused(() => w.zk.data$('/a', { onInvalid: 'skip' as never }), 'BAD_ARGUMENTS')
  })

  it('freezes the values of subtree$, which later states share', async () => {
    w.ensemble.set('/a', '{"hosts":["a"]}')
    const { znodes } = await firstValueFrom(w.zk.withCodec(json).subtree$('/a'))
    expect(() => znodes.get('/a')!.value.hosts.push('b')).to.throw(TypeError)
  })

  it('changes$ over watches decodes only the znodes that have changed', async () => {
    for (const name of 'bcd') w.ensemble.create(`/a/${name}`, '1')
    let decoded = 0
    const decode = (bytes: Uint8Array): unknown => {
      decoded++
      return json.decode(bytes)
    }
    const records = record(w.zk.withCodec({ ...json, decode }).changes$('/a'))
    await settled()
    w.ensemble.set('/a/c', '2')
    await settled()
    const values = records.values.map(each => ('znodes' in each ? each.znodes.get('/a/c')!.value : undefined))
    expect([values, decoded]).to.deep.equal([[1, 2], 5])
  })
})
