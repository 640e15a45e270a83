/**
 * Whatever reads a store must get the writes in its journal.
 * Never change 0.13/ or its siblings. A changed format adds another one, by fleet.ts.
 */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { text } from '../../../../lib/index.ts'
import { vivarium } from '../../../support/command-line.ts'
import { znodesIn } from '../../../support/peers/backups.ts'
import { refused } from '../../../support/refusal.ts'
import { testFolder } from '../../../support/temporary-folders.ts'
import { here, openMember, SECRET } from './fleet.ts'

describe('the golden store of 0.13 with a journal', function () {
  this.timeout(30_000)
  let directory: string
  const url = () => pathToFileURL(directory).href
  const run = (...args: string[]) => vivarium(args, { env: { VIVARIUM_SECRET: SECRET } })
  const fileOf = (object: string) =>
    join(directory, object, readdirSync(join(directory, object)).findLast(name => /^\d+$/.test(name))!)
  const journalFile = () =>
    readdirSync(directory)
      .map(fileOf)
      .find(file => readFileSync(file).includes('VVJ1'))!

  beforeEach(() => {
    directory = join(testFolder(), 'store')
    cpSync(join(here, '0.13'), directory, { recursive: true })
  })

  /** Changes one byte in the body of that frame, counted from the end. */
  function damageFrame(fromEnd: number): void {
    const [file, starts] = [journalFile(), [] as number[]]
    const bytes = readFileSync(file)
    for (let at = bytes.indexOf('VVJ1'); at >= 0; at = bytes.indexOf('VVJ1', at + 1)) starts.push(at)
    bytes[starts.at(-fromEnd)! + 60]! ^= 1
    writeFileSync(file, bytes)
  }

  async function savedCount(...flags: string[]): Promise<string> {
    const file = `${directory}.backup`
    expect(await run('backup', file, '--store', url(), ...flags)).to.include({ code: 0 })
    return Buffer.from((await znodesIn(readFileSync(file))).get('/count')!.data!).toString()
  }

  /** A copy of a store proves no end of its voter. */
  async function token(): Promise<string> {
    const stop = new AbortController()
    const log = (...line: unknown[]): void => {
      const found = /VIVARIUM_RECOVER=(0x[\w-]+)/.exec(JSON.stringify(line))
      if (found) stop.abort(found[1])
    }
    const logger = { debug: log, info: log, warn: log, error: log }
    await refused(openMember(directory, { logger, signal: stop.signal }), 'ABORTED')
    return stop.signal.reason
  }

  it('gives a restore its writes and their history, and release 0.12 can open it after a stop', async () => {
    expect(readFileSync(fileOf('backup.object'))[4]).to.equal(3)
    {
      await using peer = await openMember(directory, { recover: await token() })
      const zk = await peer.client({ codec: text })
      expect((await zk.history('/count')).map(({ after }) => after?.value)).to.eql(['3', '2', '1', '0'])
      for (const count of ['4', '5']) await zk.set('/count', count)
    }
    expect(readFileSync(fileOf('backup.object'))[4]).to.equal(1)
    expect(await savedCount()).to.equal('5')
  })

  it('gives the commands its writes', async () => {
    const [latest] = (await run('store', url(), '--json')).stdout.split('\n', 1).map(line => JSON.parse(line))
    expect(await savedCount()).to.equal('3')
    const { mzxid } = (await znodesIn(readFileSync(`${directory}.backup`))).get('/count')!
    expect(BigInt(latest.zxid)).to.equal((BigInt(mzxid.epoch) << 32n) + BigInt(mzxid.counter))
  })

  it('gives a backup from before a time no later frame', async () => {
    const [latest] = (await run('store', url(), '--json')).stdout.split('\n', 1).map(line => JSON.parse(line))
    expect(await savedCount('--before', new Date(latest.time - 1).toISOString())).to.not.equal('3')
  })

  it('gives a salvage its writes', async () => {
    rmSync(join(directory, 'backup.object'), { recursive: true })
    writeFileSync(`${directory}.txt`, readdirSync(directory).join('\n'))
    expect(await savedCount('--salvage', `${directory}.txt`)).to.equal('3')
  })

  it('takes a damaged last frame for a torn one', async () => {
    damageFrame(1)
    expect(await savedCount()).to.equal('2')
  })

  const harms = {
    'an earlier frame is damaged': () => damageFrame(2),
    'the last two frames are damaged': () => [1, 2].map(damageFrame),
    'it is missing': () => rmSync(journalFile()),
    'it is cut short': () => writeFileSync(journalFile(), readFileSync(journalFile()).subarray(0, 4200)),
  }
  for (const [name, harm] of Object.entries(harms))
    it(`is damaged if ${name}`, async () => {
      harm()
      for (const args of [['store'], ['backup', `${directory}.backup`, '--store']]) {
        const { code, stderr } = await run(...args, url())
        expect([code, /journal/.test(stderr)]).to.eql([65, true])
      }
    })
})
