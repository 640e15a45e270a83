/** Changes by the command and the admin page, while a member stops or is away. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { TreeSide } from '../../../lib/client/folder/tree-side.ts'
import { SettingsDraft } from '../../../lib/client/settings/change/settings-draft.ts'
import { ValueDraft } from '../../../lib/client/settings/change/value-change.ts'
import { FleetConsumers } from '../../../lib/host/consumers/fleet-consumers.ts'
import { Client, op, type Peer, settings, text, ZooKeeperError } from '../../../lib/index.ts'
import { formatId } from '../../../lib/model/ids.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, outcomeOf, type Site, serve, serversOf } from '../../support/peers/admin-site.ts'
import { testFolder } from '../../support/temporary-folders.ts'

type Write = (...given: unknown[]) => Promise<unknown>

describe('W24: a change by an operator', function () {
  this.timeout(60_000)
  let peers: Peer[]
  let zk: Client<string>
  let site: Site
  let undo: (() => void) | undefined
  let path: string
  let opened = 0
  const run = (line: string) => vivarium(line.split(' '), { env: { VIVARIUM_SERVER: serversOf(peers) } })
  const stored = async () => {
    const { value, stat } = await zk.get(path, { fresh: true })
    return [value, stat.version]
  }

  /** The next call of the method runs `instead`, and then loses its connection. */
  function lose(prototype: object, method: string, instead: (write: Write) => unknown): void {
    undo = replaceMethod(prototype as Record<string, Write>, method, real => {
      return async function (this: unknown, ...given: unknown[]) {
        undo!()
        await instead(() => real.apply(this, given))
        throw new ZooKeeperError('CONNECTION_LOSS', 'the member has stopped', { outcome: 'unknown' })
      }
    })
  }

  async function save(value: string): Promise<string> {
    const { version, mzxid } = (await zk.get(path)).stat
    return outcomeOf(await site.change('set', { path, version: `${version}`, mzxid: formatId(mzxid) }, value))
  }

  before(async () => {
    peers = await openPeers(1, { clientPort: { port: 0, host: '127.0.0.1' } })
    zk = await peers[0]!.client({ codec: text, service: 'orders' })
    site = await serve(peers[0]!)
  })
  beforeEach(async () => {
    path = `/config${opened++}`
    await zk.create(path, '{"retries":2}')
    await settings(zk, path, { defaults: { retries: 1 } })
  })
  afterEach(() => undo?.())
  after(cleanUp)

  const losses = { 'is lost': () => {}, 'has taken effect': (write: Write) => write() }
  for (const [name, instead] of Object.entries(losses)) {
    for (const [flag, method] of Object.entries({ '--check': 'transact', '--wait': 'set' }))
      it(`is written once by set ${flag} if its write ${name}`, async () => {
        lose(Client.prototype, method, instead)
        expect((await run(`set ${path} {"retries":3} ${flag}`)).code).to.equal(0)
        expect(await stored()).to.deep.equal(['{"retries":3}', 1])
      })

    it(`is written once by the page if its write ${name}`, async () => {
      lose(Client.prototype, 'transact', instead)
      expect(await save('{"retries":3}')).to.equal('200')
      expect(await stored()).to.deep.equal(['{"retries":3}', 1])
    })

    it(`is confirmed by delete --wait if its write ${name}`, async () => {
      lose(Client.prototype, 'delete', instead)
      expect([(await run(`delete ${path} --wait`)).code, await zk.exists(path)]).to.deep.equal([0, undefined])
    })

    it(`is confirmed by settings unset with a revision if its write ${name}`, async () => {
      const { revision } = await settings(zk, path, { defaults: { retries: 1 } })
      lose(SettingsDraft.prototype, 'write', instead)
      const { code, lines } = await run(`settings unset ${path} retries --revision ${revision}`)
      expect([code, lines.join().includes('applied'), ...(await stored())]).to.deep.equal([0, true, '{}', 1])
    })
  }

  it('overwrites no later change after a lost write, and stays in doubt', async () => {
    const overtake = (write: Write) => write().then(() => zk.set(path, '{"retries":9}'))
    lose(Client.prototype, 'set', overtake)
    expect((await run(`set ${path} {"retries":3} --wait`)).stderr).to.include('the member has stopped')
    lose(Client.prototype, 'transact', overtake)
    expect(await save('{"retries":4}')).to.include('CONNECTION_LOSS')
    expect(await stored()).to.deep.equal(['{"retries":9}', 4])
  })

  it('overwrites no change that another client makes during the check', async () => {
    undo = replaceMethod(ValueDraft.prototype, 'write', write => {
      return async function (this: ValueDraft) {
        await zk.multi([op.delete(path), op.create(path, '{"retries":9}')])
        return write.call(this)
      }
    })
    const { code } = await run(`set ${path} {"retries":3} --check`)
    expect([code, await save('{"retries":3}')]).to.deep.equal([4, '409 BAD_VERSION'])
    expect(await stored()).to.deep.equal(['{"retries":9}', 0])
  })

  it('is refused by the page if the znode was created anew, with the version that the operator has seen', async () => {
    const { version, mzxid } = (await zk.get(path)).stat
    await zk.multi([op.delete(path), op.create(path, '{"retries":9}')])
    const answer = await site.change('set', { path, version: `${version}`, mzxid: formatId(mzxid) }, '{"retries":3}')
    expect([outcomeOf(answer), ...(await stored())]).to.deep.equal(['409 BAD_VERSION', '{"retries":9}', version])
  })

  it('is written once if the page sends it again', async () => {
    const { version, mzxid } = (await zk.get(path)).stat
    const seen = { path, version: `${version}`, mzxid: formatId(mzxid) }
    const outcomes: string[] = []
    for (const parameters of [seen, { ...seen, again: 'true' }, seen])
      outcomes.push(outcomeOf(await site.change('set', parameters, '{"retries":3}')))
    expect([...outcomes, ...(await stored())]).to.deep.equal(['200', '200', '409 BAD_VERSION', '{"retries":3}', 1])
  })

  it('fails again if set --wait repeats a key that no instance uses', async () => {
    const codeOf = async () => (await run(`set ${path} {"retries":2,"retrys":3} --wait`)).code
    expect([await codeOf(), await codeOf()]).to.deep.equal([1, 1])
  })

  it('follows --version and --upsert with --check, and prints the new stat', async () => {
    const codeOf = async (line: string) => (await run(`set ${line} --check --force`)).code
    expect([await codeOf(`${path} {} --version 1`), await codeOf(`${path}/a/b 1`)]).to.deep.equal([4, 2])
    expect(await codeOf(`${path}/a/b 1 --upsert --parents`)).to.equal(0)
    const { lines } = await run(`set ${path} {"retries":2} --check --version 0 --json`)
    expect([JSON.parse(lines[0]!).stat.version, ...(await stored())]).to.deep.equal([1, '{"retries":2}', 1])
  })

  it('names an instance that refuses a value which the page saves anyway', async () => {
    const { version, mzxid } = (await zk.get(path)).stat
    const parameters = { path, version: `${version}`, mzxid: formatId(mzxid), anyway: 'true' }
    const answer = await site.change('set', parameters, '{"retries":"many"}')
    expect([outcomeOf(answer), ...(await stored())]).to.deep.equal(['200', '{"retries":"many"}', 1])
    expect(JSON.parse(answer.text).unconfirmed.join()).to.match(/orders at .* refuses retries/)
  })

  it('is repeated by sync --wait after a lost connection', async () => {
    const folder = testFolder()
    await writeFile(join(folder, 'app.json'), '{"retries":3}')
    const synced = await settings(zk, '/synced/app.json', { defaults: { retries: 1 } })
    lose(TreeSide.prototype, 'read', () => {})
    const { code, stderr } = await run(`sync ${folder} /synced --check --wait`)
    expect([code, synced.value.retries], stderr).to.deep.equal([0, 3])
  })

  it('names a member that is left out on the page, although no other instance follows the znode', async () => {
    const leftOut = [{ id: 'member 9', name: 'member 9', consumers: [], silence: 'it is cut off' }]
    undo = replaceMethod(FleetConsumers.prototype, 'list', list => {
      return async function (this: FleetConsumers, ...given: Parameters<FleetConsumers['list']>) {
        return { ...(await list.apply(this, given))!, leftOut }
      }
    })
    const answer = await site.change('create', { path: '/theirs' }, '{"size":2}')
    expect(answer.text).to.match(/unconfirmed.*member 9 is left out/)
  })
})
