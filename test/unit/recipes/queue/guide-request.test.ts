import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { first, firstValueFrom, timeout } from 'rxjs'
import { json, op } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

describe("the guide's request that waits for its result", () => {
  it('puts its job again if its reply goes, and leaves nothing behind', async () => {
    const ensemble = await openEnsemble(1, { seed: 1 })
    try {
      const zk = await ensemble.client<unknown>(1, { codec: json })
      const reports = new Queue(zk, '/q')
      const [source] = /^async function request.*?^}/ms.exec(readFileSync('docs/guide/queues.md', 'utf8'))!
      const rxjs = { first, firstValueFrom, timeout }
      const request = new Function('zk', 'reports', '{ first, firstValueFrom, timeout }', `return ${source}`)(
        zk,
        reports,
        rxjs,
      )
      const result: Promise<unknown> = request('may')
      for (const isLost of [true, false]) {
        const item = await reports.take({ timeout: 5000 })
        const { reply } = item.value as { reply: string }
        await item.done([isLost ? op.delete(reply) : op.set(reply, 'done')])
      }
      expect([await ensemble.run(result), await zk.getChildren('/replies')]).to.deep.equal(['done', []])
    } finally {
      await ensemble.close()
    }
  })
})
