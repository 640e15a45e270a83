/** The znodes of a shared map, as release 0.8 writes and reads them. */
import { expect } from 'chai'
import { sharedMap, text } from '../../../lib/index.js'
import { openEnsemble } from '../../../lib/testing/index.js'

const NAMES = new Map([
  ['late show: Zoë@example.com', 'late show: Zoë@example.com'],
  ['__proto__', '__proto__'],
  ['', '%'],
  ['.', '%2E'],
  ['..', '%2E%2E'],
  ['a/50%\n', 'a%2F50%25%0A'],
  ['😀', '%F0%9F%98%80'],
  ['\ud800', '%uD800'],
])

describe('a shared map of release 0.8', () => {
  it('has one child for each key, with the plain value', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1, { codec: text })
    const [read, written] = [await sharedMap(zk, '/read'), await sharedMap(zk, '/written')]
    for (const [key, name] of NAMES) {
      await zk.create(`/read/${name}`, '{"free":9}', { parents: true })
      await written.set(key, read.get(key))
      expect((await zk.get(`/written/${name}`)).value).to.equal('{"free":9}')
    }
  })
})
