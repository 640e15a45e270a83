import { expect } from 'chai'
import type { Input } from '../../../../lib/core/input.ts'
import { Replica } from '../../../../lib/core/replica.ts'
import { SnapshotCheck } from '../../../../lib/host/log/snapshot-check.ts'
import { SnapshotReceiver } from '../../../../lib/host/log/snapshot-receiver.ts'
import type { LinkId, OperationNumber } from '../../../../lib/model/ids.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import type { ReplicaImage } from '../../../../lib/model/tree/replica-image.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { chunksOf } from '../../../../lib/storage/snapshot-chunks.ts'
import { settled } from '../../../support/virtual-clock.ts'

const link = 3 as LinkId
const op = 5 as OperationNumber
const begin = { kind: 'snapshotBegin', zxid: zxid(2, 1), time: 4, digest: { high: 0, low: 1 } } as const
const image = { zxid: begin.zxid } as ReplicaImage
const MIB = 1024 * 1024

describe('snapshot receiver', () => {
  let calls: string[]
  let release: (() => void) | undefined
  let slow: boolean
  let receiver: SnapshotReceiver
  let afterLoop: (() => void)[]
  beforeEach(() => {
    calls = []
    afterLoop = []
    let now = 0
    slow = false
    receiver = new SnapshotReceiver({
      // Each reading takes a millisecond, so a time slice has four entries.
      clock: { now: () => now++, afterLoop: callback => afterLoop.push(callback) },
      storage: {
        installSnapshot: async header => {
          calls.push(`install ${header.zxid.epoch}.${header.zxid.counter}`)
          return {
            write: async chunk => {
              calls.push(`write ${chunk[0]}`)
              if (slow) await new Promise<void>(resolve => (release = resolve))
            },
            finish: async () => {
              calls.push('finish')
              return image
            },
            abort: async () => {
              calls.push('abort')
            },
          }
        },
      },
      checkpointSettled: async () => {
        calls.push('checkpoint settled')
      },
      pause: () => calls.push('pause'),
      resume: () => calls.push('resume'),
    })
  })
  const install = (): Promise<Input> => receiver.install({ kind: 'installSnapshot', op, link, begin })

  it('writes the chunks in order, whether they come before or after the effect, and switches at the end', async () => {
    receiver.begin(link)
    receiver.chunk(link, Uint8Array.of(1))
    const done = install()
    await settled()
    receiver.chunk(link, Uint8Array.of(2))
    await settled()
    expect(calls).to.deep.equal(['checkpoint settled', 'install 2.1', 'write 1', 'write 2'])
    receiver.end(link)
    expect(await done).to.deep.equal({ kind: 'snapshotInstalled', op, image })
    expect(calls.at(-1)).to.equal('finish')
  })

  it('L4, R2: pauses the link while the store is behind', async () => {
    slow = true
    receiver.begin(link)
    const done = install()
    await settled()
    for (let n = 1; n <= 4; n++) receiver.chunk(link, new Uint8Array(MIB).fill(n))
    expect(calls).to.include('pause').and.not.include('resume')
    for (let n = 1; n <= 4; n++) {
      await settled()
      release!()
    }
    await settled()
    expect(calls).to.include('resume')
    receiver.end(link)
    await done
    expect(calls.filter(call => call === 'pause')).to.have.length(1)
  })

  describe('with a check of the digest', () => {
    /** Begins a snapshot of `count` znodes, and returns a chunk for each `perChunk` of them. */
    async function begun(count: number, perChunk: number): Promise<Uint8Array[]> {
      const replica = Replica.empty()
      const made = { data: null, acl: OPEN_ACL_UNSAFE, owner: undefined }
      for (let n = 1; n <= count; n++) replica.tree.create(`/${n}`, made, n, begin.zxid, 0)
      const nodes = [...replica.tree.entries()]
      const chunks: Uint8Array[] = []
      while (nodes.length > 0) for await (const chunk of chunksOf(nodes.splice(0, perChunk), [])) chunks.push(chunk)
      receiver.begin(link, new SnapshotCheck({ ...begin, digest: replica.digest }))
      return chunks
    }

    it('pauses the link between time slices, until the chunk is checked', async () => {
      const [chunk] = await begun(36, 40)
      receiver.chunk(link, chunk!)
      let turns = 0
      for (; afterLoop.length > 0; turns++) {
        expect(calls).to.deep.equal(['pause'])
        afterLoop.shift()!()
      }
      expect(turns).to.equal(10)
      expect(calls).to.deep.equal(['pause', 'resume'])
      expect(receiver.end(link)).to.equal(true)
    })

    it('counts the chunks of one turn towards one time slice', async () => {
      const [first, second] = await begun(1, 1)
      receiver.chunk(link, first!)
      expect(calls).to.deep.equal([])
      receiver.chunk(link, second!)
      expect(calls).to.deep.equal(['pause'])
    })

    it('D15: checks every entry before the end, also if a transport delivers frames during a pause', async () => {
      for (const chunk of await begun(36, 20)) receiver.chunk(link, chunk)
      expect(receiver.end(link), 'complete').to.equal(true)
      const [first] = await begun(36, 20)
      receiver.chunk(link, first!)
      expect(receiver.end(link), 'without its last chunk').to.equal(false)
    })

    it('ends the check when the link closes', async () => {
      const [chunk] = await begun(36, 40)
      receiver.chunk(link, chunk!)
      receiver.linkClosed(link)
      afterLoop.shift()!()
      expect(afterLoop).to.deep.equal([])
    })
  })

  it('aborts when the link closes before the end', async () => {
    receiver.begin(link)
    receiver.chunk(link, Uint8Array.of(1))
    const done = install()
    await settled()
    receiver.linkClosed(link)
    expect(await done).to.deep.equal({ kind: 'snapshotAborted', op })
    expect(calls.at(-1)).to.equal('abort')
  })

  it('does not begin when the link has closed while the installation was queued', async () => {
    receiver.begin(link)
    receiver.linkClosed(link)
    expect(await install()).to.deep.equal({ kind: 'snapshotAborted', op })
    expect(calls).to.deep.equal([])
  })

  it('refuses an unexpected chunk or end', () => {
    expect(receiver.chunk(link, Uint8Array.of(1))).to.equal(false)
    expect(receiver.end(link)).to.equal(false)
    receiver.begin(link)
    expect(receiver.end(link)).to.equal(true)
    expect(receiver.chunk(link, Uint8Array.of(1))).to.equal(false)
  })

  it('Z14: installs a complete snapshot whose link closed while it was queued, because proposals follow it', async () => {
    receiver.begin(link)
    receiver.chunk(link, Uint8Array.of(1))
    receiver.end(link)
    receiver.linkClosed(link)
    expect(await install()).to.deep.equal({ kind: 'snapshotInstalled', op, image })
    expect(await install(), 'only once').to.deep.equal({ kind: 'snapshotAborted', op })
  })

  it('drops a complete snapshot that was never requested when the next one begins', async () => {
    receiver.begin(link)
    receiver.end(link)
    receiver.linkClosed(link)
    receiver.begin(4 as LinkId)
    expect(await install()).to.deep.equal({ kind: 'snapshotAborted', op })
  })
})
