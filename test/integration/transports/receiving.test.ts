import { join } from 'node:path'
import { expect } from 'chai'
import type { Transport } from '../../../lib/index.ts'
import { ipc } from '../../../transports/ipc/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { tcpWithoutPsk } from '../../support/peers/secret-transports.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

describe('the bytes of an incomplete frame are reported', () => {
  const secret = 'marker-secret-3f9a'
  const folder = testFolder()

  const transports: Record<string, (name: string) => Transport> = {
    tcp: () => tcp({ port: 0 }),
    'tcp with a secret, which is TLS': () => tcp({ port: 0, secret }),
    'tcp with a secret and without TLS': () => tcpWithoutPsk({ port: 0, secret }),
    ipc: name => ipc({ path: join(folder, name) }),
  }
  for (const [name, create] of Object.entries(transports))
    it(`by ${name}`, async () => {
      const [near, far] = [create('near'), create('far')]
      let [frames, reportedBytes] = [0, 0]
      const idle = { frame() {}, closed() {}, drained() {} }
      try {
        await far.listen(connection =>
          connection.start({ ...idle, frame: () => frames++, receiving: bytes => (reportedBytes += bytes) }),
        )
        const connection = await near.dial(far.address, { signal: new AbortController().signal })
        connection.start(idle)
        connection.send([Uint8Array.of(0)])
        connection.send([new Uint8Array(1_000_000)])
        await until('both frames have arrived', () => frames === 2)
        // One read has 64 KiB at most.
        expect(reportedBytes).to.be.within(900_000, 1_001_000)
      } finally {
        await Promise.all([near.close(), far.close()])
      }
    })
})
