/** A million znodes have a million zxids. V8 boxes the numbers of all of them if one is large. Needs a build. */
import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'

const built = (...path: string[]) => JSON.stringify(pathToFileURL(builtFile('modules', 'lib', ...path)).href)

describe('the shape of zxids', () => {
  it('stays as it is when a peer with a client port and a remote client have met the zxid −1', async () => {
    const source = `
      const { zxid } = await import(${built('model', 'zxid.js')})
      const first = zxid(1, 1)
      const { connect, Peer } = await import(${built('index.js')})
      const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { port: 0 } })
      await peer.serving()
      const zk = await connect('127.0.0.1:' + peer.clientPort.port)
      await zk.create('/a', new Uint8Array(1))
      const { JuteReader } = await import(${built('zookeeper', 'jute', 'reader.js')})
      new JuteReader(Buffer.alloc(8, 0xff)).zxid()
      await zk.close()
      await peer.close()
      console.log(%HaveSameMap(first, zxid(1, 2)))`
    const flags = ['--allow-natives-syntax', '--input-type=module']
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, '-e', source])
    expect(stdout.trim()).to.equal('true')
  })
})
