import { expect } from 'chai'
import { z } from 'zod'
import { internalsOf } from '../../../../lib/client/session/client-internals.js'
import { settings, text } from '../../../../lib/index.js'
import { openEnsemble } from '../../../../lib/testing/index.js'

describe('a word that a coercion turns into a number', () => {
  before(() => Object.assign(process.env, { WORDS_A: 'off', WORDS_B: '0', WORDS_ON: 'off' }))
  after(() => {
    for (const name of ['WORDS_A', 'WORDS_B', 'WORDS_ON']) delete process.env[name]
  })

  it('gets one warning, whether a variable or a znode has it', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1, { codec: text })
    const warned: unknown[] = []
    Object.assign(internalsOf(zk), { warn: (_: string, { keys }: { keys: string[] }) => warned.push(keys) })
    const limit = z.coerce.number().default(100)
    await settings(zk, '/config', { schema: z.object({ a: limit, b: limit, c: limit, on: z.boolean() }), env: 'WORDS' })
    await ensemble.advance(100)
    expect(warned).to.deep.equal([['a']])
    await zk.create('/config/c', 'yes', { parents: true })
    await ensemble.advance(100)
    expect(warned).to.deep.equal([['a'], ['c']])
  })
})
