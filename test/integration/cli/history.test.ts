import { hostname } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { connect, digestOf, op, type StartedClient, settings, start } from '../../../lib/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { rejectionOf } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const secret = 'the secret of a fleet with a history'

describe('vivarium history and undo', function () {
  this.timeout(60_000)
  const folder = testFolder()
  const store = pathToFileURL(join(folder, 'store')).href
  let zk: StartedClient
  const open = (paths: string, more = {}) => {
    const env = {
      VIVARIUM_STORE: store,
      VIVARIUM_SECRET: secret,
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_SERVICE: 'orders',
      VIVARIUM_LOG_LEVEL: 'error',
    }
    return start({ wait: true, env: { ...env, VIVARIUM_HISTORY_PATHS: paths, ...more }, peer: { thread: false } })
  }
  const run = (line: string, env = {}) =>
    vivarium(line.split(' '), { env: { VIVARIUM_SERVER: store, VIVARIUM_SECRET: secret, USER: 'alice', ...env } })
  const valueAt = async (path: string) => (await zk.get(path)).value
  const put = async (path: string, value: unknown) => (await zk.set(path, value, { upsert: true, parents: true })).mzxid
  before(async () => {
    zk = await open('/config')
  })
  after(() => zk.close())

  it('shows differences with their authors, and undoes the last change', async () => {
    await put('/config/a', { retries: 2 })
    await run('set /config/a {"retries":200}')
    const { lines } = await run('history /config --limit 2')
    expect(lines.map(line => line.replace(/^0x\w+ {2}\S+Z {2}/, ''))).to.deep.equal([
      ...[`changed /config/a  by alice@${hostname()}`, '    {', '  -   "retries": 2', '  +   "retries": 200', '    }'],
      ...[`created /config/a  by orders/${hostname()}`, '  + {', '  +   "retries": 2', '  + }'],
    ])
    expect((await run('undo /config --dry-run')).stdout).to.include('/config/a would be')
    expect(await valueAt('/config/a')).to.deep.equal({ retries: 200 })
    expect((await run('undo /config')).stderr).to.equal('')
    expect(await valueAt('/config/a')).to.deep.equal({ retries: 2 })
  })

  it('prints no unchanged value if a byte order mark comes, stays or goes', async () => {
    await put('/config/marked', { password: 'hunter2', retries: 9 })
    for (const [retries, mark] of ['\uFEFF', '\uFEFF', ''].entries()) {
      await run(`set /config/marked ${mark}{"password":"hunter2","retries":${retries}}`)
      const { stdout } = await run('history /config/marked --limit 1')
      expect(stdout).to.include(`+   "retries": ${retries}`).and.not.include('hunter2')
      expect(stdout.includes('byte order mark')).to.equal(retries !== 1)
    }
  })

  it("escapes Unicode's direction controls, which JSON reads back", async () => {
    const controls = '\u061c\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069'
    await put('/config/turned/a\u202eb', controls)
    const { stdout } = await run('history /config/turned --limit 1')
    expect(stdout)
      .to.include('a\\u202eb')
      .and.not.match(/\p{Bidi_Control}/u)
    expect(JSON.parse((await run('get /config/turned/a\u202eb --json')).stdout).value).to.equal(`"${controls}"`)
    expect((await run('get /config/turned/a\u202eb')).stdout).to.equal(`"${controls}"`)
  })

  it('overwrites a later change only with --force, and leaves other znodes alone', async () => {
    await put('/config/b', 1)
    const zxid = await put('/config/b', 2)
    await Promise.all([put('/config/b', 3), put('/config/other', 3)])
    expect((await run(`undo /config ${zxid}`)).stderr).to.include('/config/b has changed again')
    expect(await valueAt('/config/b')).to.equal(3)
    await run(`undo /config ${zxid} --force`)
    expect([await valueAt('/config/b'), await valueAt('/config/other')]).to.deep.equal([1, 3])
    expect((await run(`undo /config ${zxid}`)).stdout).to.include('already')
  })

  it('undoes a multi that deletes and creates, also below a parent that is gone', async () => {
    await put('/config/c/d/e', 1)
    await zk.multi([op.delete('/config/c/d/e'), op.delete('/config/c/d'), op.create('/config/new', 1)])
    await zk.delete('/config/c')
    await run(`undo /config ${(await zk.exists('/config/new'))!.czxid}`)
    expect([await valueAt('/config/c/d/e'), await zk.exists('/config/new')]).to.deep.equal([1, undefined])
  })

  it('keeps ACLs, and gives the hash of a password only to a client with ADMIN', async () => {
    const owner = { scheme: 'digest', id: digestOf('ops:secret'), perms: 31 }
    const [acl, login] = [[owner, { scheme: 'world', id: 'anyone', perms: 1 }], { VIVARIUM_AUTH: 'digest:ops:secret' }]
    await zk.create('/config/locked', 1, { acl })
    await zk.delete('/config/locked')
    expect((await run('undo /config/locked')).stderr).to.include('needs ADMIN')
    await run('undo /config/locked', login)
    await zk.setAcl('/config/locked', [owner])
    expect((await run('history /config')).stdout).not.to.include('locked')
    await run('undo /config/locked', login)
    expect((await zk.getAcl('/config/locked')).acl).to.deep.equal(acl)
  })

  it('gives a client of the store answers that are larger than a frame', async () => {
    await using client = await connect(store, { secret, service: 'worker' })
    for (const byte of [1, 2]) await client.set('/config/large', new Uint8Array(400_000).fill(byte), { upsert: true })
    for (const [last] of await Promise.all([1, 2].map(limit => client.history('/config/large', { limit }))))
      expect([last!.author, last!.before!.value!.at(-1)]).to.deep.equal([`worker/${hostname()}`, 1])
    const { value } = await client.get('/zookeeper/vivarium-peer/history/0/no-query')
    expect(Buffer.from(value!).toString()).to.include('BAD_ARGUMENTS')
  })

  it('undoes all of a recursive delete, but no earlier delete, and waits for the instances', async () => {
    for (const name of ['db/port', 'size', 'old']) await put(`/config/tree/${name}`, 2)
    await using own = await settings(zk, '/config/tree', { defaults: { db: { port: 1 }, size: 1, old: 1 } })
    await run('delete /config/tree/old')
    await run('delete /config/tree --recursive')
    expect((await run('undo /config --dry-run')).lines).to.have.length(4)
    expect(await run('undo /config --wait')).to.include({ code: 0, stderr: '' })
    expect(own.value).to.deep.equal({ db: { port: 2 }, size: 2, old: 1 })
    for (const value of ['many', 3]) await put('/config/tree/size', value)
    expect((await run('undo /config --wait --dry-run')).code).to.equal(64)
    const { code, stderr } = await run('undo /config --wait')
    expect([code, stderr.includes('refuses size')]).to.deep.equal([1, true])
  })

  it('prints no unchanged value', async () => {
    const pairs = [
      ['{"password":"hunter2"}', '{"password":\t"hunter2","n":12345678901234567890}'],
      ['password=hunter2', 'password=hunter2\nn=12345678901234567890'],
    ]
    for (const pair of pairs) {
      for (const value of pair) await run(`set /config/db ${value} --upsert -p`)
      expect((await run('history /config/db --limit 1')).stdout)
        .to.include('12345678901234567890')
        .and.not.include('hunter2')
    }
  })

  it('counts only readable changes for the limit', async () => {
    await put('/config/mixed/open', 1)
    const acl = [{ scheme: 'digest', id: digestOf('ops:secret'), perms: 31 }]
    for (const name of 'abcde') await zk.create(`/config/mixed/${name}`, 1, { acl })
    expect((await run('history /config/mixed --limit 1')).stdout.match(/created \S+/g)).to.deep.equal([
      'created /config/mixed/open',
    ])
  })

  it('names the way out when a refused value has stopped all members', async () => {
    const follow = () => settings(zk, '/config/stuck', { defaults: { n: 1 } })
    for (const n of [2, null]) await put('/config/stuck', { n })
    const refusal = await rejectionOf(follow())
    await zk.close()
    const { stderr } = await run('undo /config --timeout 2000')
    zk = await open('/config')
    expect(stderr).to.include(`node -e "import('vivarium').then(v => v.start({ stopOnSignal: true }))"`)
    expect(String(refusal)).to.include('must be a number, and is null')
    await run('undo /config')
    await zk.close()
    zk = await open('/config')
    await using own = await follow()
    expect(own.value.n).to.equal(2)
  })

  it('refuses bad input', async () => {
    for (const zxid of ['yesterday', '0']) expect((await run(`undo /config ${zxid}`)).code).to.equal(64)
    expect((await run('undo /config/none')).stderr).to.include('has no change')
    expect((await run('history /flags')).stderr).to.include('VIVARIUM_HISTORY_PATHS')
    expect(await rejectionOf(open('config'))).to.include({ code: 'BAD_OPTIONS' })
  })

  it('C23: keeps the history on its way to a disk and back, and claims no past for a path that is added', async () => {
    await put('/config/kept', 1)
    const changes = await zk.history('/config/kept')
    const zxid = await put('/flags', 1)
    await put('/flags', 2)
    const disk = { VIVARIUM_DATA_DIR: join(folder, 'data') }
    for (const more of [disk, disk, {}]) {
      await zk.close()
      zk = await open('/config/, /flags', more)
      expect(await zk.history('/config/kept')).to.deep.equal(changes)
      expect(await rejectionOf(zk.getAt('/flags', zxid))).to.include({ code: 'HISTORY_PURGED' })
    }
  })
})
