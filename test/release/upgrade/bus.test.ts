/** An instance of the former release, with its own peer and client, on one bus with an instance of this release. */
import { join } from 'node:path'
import { expect } from 'chai'
import { json } from '../../../lib/index.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { FORMER_RELEASE } from '../former/exceptions.ts'
import { MixedEnsemble } from './mixed-ensemble.ts'
import { buildRelease, hasCommit, present, type Release } from './releases.ts'

const ROUNDS = Array.from({ length: 10 }, (_, n) => n)

describe('a bus with an instance of the former release', function () {
  this.timeout(120_000)
  let ensemble: MixedEnsemble
  beforeEach(async () => {
    ensemble = new MixedEnsemble(testFolder(), await freePorts(3))
  })
  afterEach(() => ensemble.close())

  /** Its service has its name. It writes before each answer, and before it fails for the key `fail`. */
  async function open(name: string, id: number, Kind: typeof Bus) {
    const zk = await ensemble.peer(id).client<unknown>({ codec: json })
    const bus = await Kind.open(zk, '/bus', { address: '127.0.0.1' })
    const write = () => zk.create(`/${name}-`, null, { sequential: true })
    const heard: unknown[] = []
    bus.messages$(name).subscribe(record => heard.push(record.type === 'message' ? record.value : record.type))
    await bus.serve(name, async (key, value) => {
      await write()
      if (key === 'fail') throw Object.assign(new Error('sold out'), { code: 'SOLD_OUT' })
      return key === 'forward' ? bus.request(`${value}`, 'echo', name) : value
    })
    return { name, bus, write, heard }
  }

  it('C33: passes requests, answers and broadcasts after writes, both ways, with a member down', async function () {
    if (!hasCommit(FORMER_RELEASE)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${FORMER_RELEASE}`)
      this.skip()
    }
    const former = (await buildRelease(FORMER_RELEASE, join(testFolder(), 'release'))) as Release & { Bus: typeof Bus }
    await Promise.all([ensemble.open(1, former), ensemble.open(2, present), ensemble.open(3, former)])
    const [old, own] = await Promise.all([open('old', 1, former.Bus), open('own', 2, Bus)])
    await ensemble.check()
    await ensemble.stop(3)
    await eventually(() => expect([old.heard, own.heard]).to.deep.equal([['start'], ['start']]))

    const send = async ({ name, bus, write }: typeof own, to: string): Promise<void> => {
      for (const n of ROUNDS) {
        await write()
        expect(await bus.request(to, 'echo', n)).to.equal(n)
        await write()
        await bus.publish(to, n)
      }
      expect(await bus.request(to, 'forward', name)).to.equal(to)
      const failure = await bus.request(to, 'fail', null).catch(error => error)
      expect(failure).to.nested.include({ code: 'HANDLER_FAILED', 'cause.code': 'SOLD_OUT' })
    }
    await Promise.all([send(old, 'own'), send(own, 'old')])
    const all = ['start', ...ROUNDS]
    await eventually(() => expect([old.heard, own.heard]).to.deep.equal([all, all]))
    await Promise.all([old.bus.close(), own.bus.close()])
  })
})
