/** The built package with a store, as an application uses it. */
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import type * as Vivarium from '../../../lib/index.ts'
import type { Store } from '../../../lib/store/index.ts'
import type * as Tcp from '../../../transports/tcp/index.ts'
import { builtFile } from '../../support/built.ts'

const ZNODE_BYTES = 900_000

/** A peer in memory writes a tree of several parts and stops. A client of the store reads it from the next one. */
export async function expectRestart(store: string | Store, thread: boolean): Promise<void> {
  const { connect, Peer }: typeof Vivarium = await import(builtFile('lib', 'index.js'))
  const { tcp }: typeof Tcp = await import(builtFile('transports', 'tcp', 'index.js'))
  const secret = randomBytes(32)
  const values = [0, 1, 2].map(() => randomBytes(ZNODE_BYTES))
  const open = () =>
    Peer.open({ store, thread, bootstrap: 'single', dataDir: ':memory:', transport: tcp({ port: 0, secret }) })
  {
    await using peer = await open()
    const zk = await peer.client()
    for (const [index, value] of values.entries()) await zk.create(`/${index}`, value)
  }
  await using _next = await open()
  await using zk = await connect(store, { secret })
  for (const [index, value] of values.entries()) expect(value.equals((await zk.get(`/${index}`)).value!)).to.equal(true)
}
