/**
 * A real process blocks its event loop for seconds. The ensemble continues without it: whichever peer led before, a
 * write is committed before the process resumes.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { type Client, Peer, text } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { bundled } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import type { Order, Report } from './blocked-loop-program.ts'

const program = join(import.meta.dirname, 'blocked-loop-program.ts')
/** How much of a stall the clock may miss. */
const LOOK_MS = 200

describe('a process that blocks its event loop', function () {
  this.timeout(120_000)
  let directory: string
  let blocked: ChildProcess
  let peers: Peer[]
  let client: Client<string>

  before(async () => {
    directory = testFolder()
    const ports = await freePorts(3)
    const members = Object.fromEntries(ports.map((port, index) => [index + 1, `tcp://127.0.0.1:${port}`]))
    blocked = fork(bundled(program), [JSON.stringify(members), String(ports[2])], { execArgv: [] })
    const ready = once(blocked, 'message')
    const common = { dataDir: ':memory:', members, tickMs: 200, sessionTimeoutMaxMs: 600_000 }
    peers = await Promise.all([1, 2].map(id => Peer.open({ ...common, id, transport: tcp({ port: ports[id - 1]! }) })))
    await ready
    client = await peers[0]!.client({ codec: text, sessionTimeoutMs: 600_000 })
    await client.create('/x', 'old')
  })
  after(async () => {
    const ended = once(blocked, 'exit')
    blocked.disconnect()
    await ended
    for (const peer of peers) await peer.close()
  })

  for (const ms of [1000, 3000, 10_000])
    it(`C20: detects a stall of ${ms} ms, reports it, and reads what was written meanwhile`, async () => {
      const until = join(directory, String(ms))
      const order: Order = { ms, until }
      const blocks = once(blocked, 'message')
      blocked.send(order)
      await blocks
      await client.set('/x', `written during ${ms} ms`)
      const reported = once(blocked, 'message')
      await writeFile(until, '')
      const [report] = (await reported) as [Report]
      expect(report.value).to.equal(`written during ${ms} ms`)
      expect(report.serving).to.equal(false)
      expect(report.stalledMs).to.be.at.least(ms - LOOK_MS)
      expect(report.reasons.join()).to.match(/stalled for \d+ ms.*worker thread/)
    })
})
