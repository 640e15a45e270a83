import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { json, Peer, syncFolder } from '../../../lib/index.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

describe('syncFolder', () => {
  it('logs a file that it cannot use once, and a skipped one unless report gets it', async () => {
    const [folder, lines] = [testFolder(), [] as string[]]
    const logger = loggerWith({ warn: (...line: unknown[]) => void lines.push(JSON.stringify(line)) })
    const logged = () => lines.splice(0).flatMap(line => /broken\.json|skipped\.conf/.exec(line)?.[0] ?? [])
    for (const name of ['broken.json', 'skipped.conf']) writeFileSync(join(folder, name), '{')
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:', logger })
    const zk = await peer.client({ codec: json })
    await syncFolder(zk, folder, '/config', { once: true, settleMs: 1 })
    expect(logged()).to.deep.equal(['broken.json', 'skipped.conf'])

    const stop = new AbortController()
    let passes = 0
    const done = syncFolder(zk, folder, '/config', { signal: stop.signal, settleMs: 1, report: () => void passes++ })
    await until('the first pass', () => passes === 1)
    writeFileSync(join(folder, 'good.json'), '1')
    await until('the second pass', () => passes > 1)
    stop.abort()
    await done
    expect(logged()).to.deep.equal(['broken.json'])
  })
})
