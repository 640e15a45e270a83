/** A form that was opened at one instance, and is saved at another. */
import { expect } from 'chai'
import { SettingsDraft } from '../../../../lib/client/settings/change/settings-draft.ts'
import { type Client, json, op, type Settings, settings } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { refused } from '../../../support/refusal.ts'

const defaults = { retries: 2, name: '', tls: { port: 443, key: '' } }

describe('W27: a change with a revision', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let opened: Settings<typeof defaults>
  let saved: Settings<typeof defaults>
  let undo: (() => void) | undefined
  const create = (key: string, value: unknown) => zk.create(`/config${key}`, value, { parents: true })
  const withZnodes = () => Promise.all([create('/retries', 3), create('/name', 'a'), create('/tls/port', 1)])

  beforeEach(async () => {
    ensemble = await openEnsemble(2, { seed: 1 })
    zk = await ensemble.client(1, { codec: json })
    opened = await settings(zk, '/config', { defaults })
    saved = await settings(await ensemble.client(2), '/config', { defaults })
  })
  afterEach(() => {
    undo?.()
    undo = undefined
    return ensemble.close()
  })

  const conflicts: Record<string, [prepare: () => Promise<unknown>, meanwhile: () => Promise<unknown>]> = {
    'the znode is changed': [() => create('', { retries: 3 }), () => opened.change({ tls: { port: 2 } })],
    'the znode is new': [async () => {}, () => create('', { name: 'b' })],
    'the znode is deleted': [() => create('', { tls: { port: 1 } }), () => zk.delete('/config')],
    'the znode is created again': [
      () => create('', {}),
      () => zk.multi([op.delete('/config'), op.create('/config', {})]),
    ],
    "the key's znode is changed": [withZnodes, () => zk.set('/config/tls/port', 2)],
    "the key's znode is new": [() => create('', { tls: { port: 1 } }), () => create('/tls/port', 2)],
    "the key's znode is deleted": [withZnodes, () => zk.delete('/config/tls/port')],
    "the section's znodes are deleted": [withZnodes, () => opened.reset('tls')],
  }
  for (const [name, [prepare, meanwhile]] of Object.entries(conflicts)) {
    it(`writes nothing if ${name}`, async () => {
      await prepare()
      const { revision } = opened
      await meanwhile()
      const value = opened.value
      const calls = [
        () => saved.change({ tls: { port: 9 } }, { revision }),
        () => saved.change({ tls: { port: 9 } }, { revision, replace: 'tls' }),
        () => saved.reset('tls.port', { revision }),
        () => saved.reset('tls', { revision }),
      ]
      for (const call of calls) expect((await refused(call(), 'BAD_VERSION')).outcome).to.equal('not-applied')
      expect(opened.value).to.equal(value)
      await saved.change({ tls: { port: 9 } }, { revision: opened.revision })
    })

    it(`writes nothing if ${name} between the check and the write`, async () => {
      await prepare()
      undo = replaceMethod(SettingsDraft.prototype, 'write', write => {
        return async function (this: SettingsDraft) {
          undo!()
          await meanwhile()
          await write.call(this)
        }
      })
      const change = saved.change({ tls: { port: 9 } }, { revision: opened.revision })
      await refused(change, 'BAD_VERSION')
      expect(opened.value.tls.port).not.to.equal(9)
    })
  }

  it('is written although the znodes of other keys are changed, new or deleted', async () => {
    await withZnodes()
    const { revision } = opened
    await zk.set('/config', { name: 'b' })
    await opened.change({ retries: 4 })
    await create('/tls/key', 'k')
    await zk.delete('/config/name')
    await saved.change({ tls: { port: 9 } }, { revision })
    await refused(saved.change({ tls: { port: 10 } }, { revision }), 'BAD_VERSION')
  })

  it('removes no newer value that a deeper znode overrides', async () => {
    await withZnodes()
    const { revision } = opened
    await zk.set('/config', { retries: 7 })
    await refused(saved.reset('retries', { revision }), 'BAD_VERSION')
  })

  it('is written for a key without a znode, beside a new znode of another key', async () => {
    await withZnodes()
    const { revision } = opened
    await create('/tls/other', 1)
    await saved.change({ tls: { key: 'k' } }, { revision })
  })

  it('is the same at all instances, has no value, and lets a refused value be corrected', async () => {
    await create('', { name: 'hunter2' })
    await zk.set('/config', { retries: 'many' })
    await zk.create('/elsewhere')
    const later = await settings(await ensemble.client(2), '/config', { defaults: { name: '' } })
    expect([saved.revision, later.revision]).to.deep.equal([opened.revision, opened.revision])
    const { czxid, mzxid } = (await zk.get('/config')).stat
    expect(opened.revision).to.equal(`${mzxid.toString(16)}-${czxid.toString(16)}`)
    await saved.change({ retries: 1 }, { revision: opened.revision })
  })

  it('refuses a text that is no revision, and one from the future', async () => {
    for (const revision of ['', 'hunter2', null, 7])
      expect(
        (await refused(saved.reset('name', { revision: revision as never }), 'BAD_ARGUMENTS')).message,
      ).not.to.include('hunter2')
    await refused(saved.change({ name: 'a' }, { revision: '7f00000000-0' }), 'BAD_VERSION')
  })
})
