/** JSON with a stored default, as 0.12 has written it for `{ host: 'a' }`. Never change these bytes. */
import { expect } from 'chai'
import { json, Peer, settings, text } from '../../../lib/index.ts'

const STORED = '{"host":"a",\t \t"retries":2}'

describe('the golden mark of a stored default', () => {
  it('is a value for readers, and none for settings', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const zk = await peer.client({ codec: json })
    await zk.at('/config', text).create(STORED)
    const config = await settings(zk, '/config', { defaults: { host: '', retries: 7 } })
    expect((await zk.get('/config')).value).to.deep.equal({ host: 'a', retries: 2 })
    expect(config.value).to.deep.equal({ host: 'a', retries: 7 })
  })
})
