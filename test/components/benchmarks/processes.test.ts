import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { expect } from 'chai'
import { bundled } from '../../support/children.ts'

const program = join(import.meta.dirname, 'interrupted.ts')

describe('an interrupted benchmark', () => {
  let servers: Readable
  afterEach(() => servers.destroy())

  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    it(`ends its servers and removes their data on ${signal}`, async () => {
      const benchmark = spawn(process.execPath, [bundled(program)], {
        stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
      })
      const [folder] = (await once(benchmark.stdout!, 'data')) as [Buffer]
      expect(existsSync(String(folder))).to.equal(true)
      servers = benchmark.stdio[3] as Readable
      // It ends when no process has it open.
      const allEnded = once(servers.resume(), 'end')
      benchmark.kill(signal)
      const [code] = (await once(benchmark, 'exit')) as [number]
      await allEnded
      expect(code).to.equal(signal === 'SIGINT' ? 130 : 143)
      expect(existsSync(String(folder))).to.equal(false)
    })
  }
})
