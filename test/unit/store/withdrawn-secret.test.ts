import { expect } from 'chai'
import { MemoryStore } from '../../../lib/store/index.ts'
import { encrypted, intercepted, NEW, OLD, signal } from './stores.ts'

const DATA = Buffer.from('data')

describe('T4: a secret that was removed from a store', () => {
  for (const name of ['record', 'backup'])
    for (const learns of ['written', 'read'])
      it(`opens "${name}" only until the member has ${learns} it with the current secret`, async () => {
        const store = new MemoryStore().open()
        const secrets = [OLD]
        const member = encrypted(store, secrets)
        const other = member.withTimeout(1000)
        await member.write(name, DATA, undefined, signal)
        secrets[0] = NEW
        await member.read(name, signal)
        expect(await member.write(name, DATA, undefined, signal)).to.equal(undefined)
        const found = await member.read(name, signal)
        const version = await (learns === 'written' ? member : encrypted(store, [NEW])).write(
          name,
          DATA,
          found!.version,
          signal,
        )
        if (learns === 'read') await member.read(name, signal)
        await encrypted(store, [OLD]).write(name, DATA, version, signal)
        expect(await other.read(name, signal).catch(({ code }) => code)).to.equal('STORE_SECRET_WRONG')
        secrets.push(OLD)
        expect((await other.read(name, signal))!.data).to.deep.equal(DATA)
      })

  it('opens the late answer to a read that began before that write', async () => {
    const secrets = [OLD]
    const slow = intercepted(new MemoryStore().open(), async (call, method) => {
      const result = await call()
      if (method === 'read') await member.write('record', DATA, version, signal)
      return result
    })
    const member = encrypted(slow, secrets)
    const version = await member.write('record', DATA, undefined, signal)
    secrets[0] = NEW
    expect(await member.read('record', signal)).to.include({ version })
  })
})
