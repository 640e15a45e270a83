/** `vivarium export` and `vivarium import` between peers of vivarium. */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { eventually } from '../../../benchmarks/ensembles/ensemble.ts'
import { planImport } from '../../../lib/cli/migration/ensemble-plan.ts'
import { copyFromEnsemble } from '../../../lib/cli/migration/ensemble-reader.ts'
import { performPlan } from '../../../lib/cli/migration/ensemble-writer.ts'
import { readExport } from '../../../lib/cli/migration/export-file.ts'
import { CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, op, READ_ACL_UNSAFE } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { RunningCommand } from '../../support/command-line.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { word } from '../../support/zookeeper/wire-client.ts'
import { contentOf, exits, type OpenPeer, OWNER, openPeer, treeOf } from './trees.ts'

const HEADER = '{"format":"vivarium-export","version":1}'
const END = '{"end":true}'
const exportOf = (...znodes: object[]) => [HEADER, ...znodes.map(each => JSON.stringify(each)), END].join('\n')

describe('vivarium export and import', function () {
  this.timeout(120_000)
  let folder: string
  let source: OpenPeer
  let target: OpenPeer

  beforeEach(async () => {
    folder = testFolder()
    source = await openPeer()
    target = await openPeer({ dataBytesMax: 100_000 })
    await source.zk.multi([
      op.create('/app'),
      op.create(
        '/app/bytes',
        Uint8Array.from({ length: 70_000 }, (_, at) => at),
      ),
      op.create('/app/empty', new Uint8Array(0)),
      op.create('/app/__proto__', Buffer.from('\uFEFFtext\r\n\u001b[2J\u009b\u2028😀 ')),
      op.create('/app/session', undefined, { ephemeral: true }),
    ])
  })
  afterEach(() => Promise.all([source.peer.close(), target.peer.close()]))

  const copyWords = () => ['import', '--from', source.server, '--server', target.server]
  const copy = (code: number, ...flags: string[]) => exits(code, [...copyWords(), ...flags])
  const load = (code: number, stdin: string | Buffer, ...flags: string[]) =>
    exits(code, ['import', '-', '--server', target.server, ...flags], { stdin })
  const expectCopied = async (to = '/app') =>
    expect(contentOf(await treeOf(target.zk, to))).to.deep.equal(contentOf(await treeOf(source.zk, '/app')))
  const expectUnchanged = async () => expect((await target.zk.exists('/'))!.pzxid).to.equal(0n)

  it('move every byte through a pipe, to another path', async () => {
    const { stdout, stderr } = await exits(0, ['export', '/app', '--server', source.server])
    expect(stdout).not.to.match(/[^\P{Cc}\n]/u)
    expect(stderr).to.equal('ephemeral znodes are left out: /app/session\n')
    await load(0, `\uFEFF${stdout.replaceAll('\n', '\r\n\r\n')}`, '--to', '/a/b', '--yes')
    await expectCopied('/a/b')
  })

  it('move every Stat through a private file into a data directory, which is never overwritten', async () => {
    const file = join(folder, 'app.jsonl')
    await exits(0, ['export', '/app', file, '--server', source.server])
    expect(statSync(file).mode & 0o077).to.equal(0)
    writeFileSync(join(folder, 'myid'), '7\n')
    await exits(0, ['import', file, '--data-dir', folder])
    expect(readdirSync(folder)).to.have.members(['app.jsonl', 'myid'])
    await exits(0, ['import', file, '--data-dir', folder, '--yes'])
    for (const used of [folder, join(folder, 'vivarium')]) {
      await exits(64, ['import', file, '--data-dir', used, '--yes'])
      const { peer, zk } = await openPeer({ id: 7, dataDir: used })
      expect(await treeOf(zk, '/app').finally(() => peer.close())).to.deep.equal(await treeOf(source.zk, '/app'))
    }
  })

  it('take the example of docs/zookeeper/migrating.md', async () => {
    const page = readFileSync(new URL('../../../docs/zookeeper/migrating.md', import.meta.url), 'utf8')
    await load(0, /```jsonl([^`]*)/.exec(page)![1]!, '--auth', OWNER, '--yes')
    expect((await target.zk.get('/app/key')).value).to.deep.equal(Uint8Array.of(0, 255))
  })

  it('export from a member that has lost its majority', async () => {
    const network = memoryNetwork()
    const members = { 1: 'memory://1', 2: 'memory://2' }
    const open = (id: number) =>
      openPeer({
        id,
        members,
        transport: memory({ network, name: String(id) }),
        readOnlyModeEnabled: true,
        localSessionsEnabled: true,
      })
    const [left, lost] = await Promise.all([open(1), open(2)])
    try {
      await left.zk.create('/rescued')
      await Promise.all([left.zk.close(), lost.zk.close()])
      await lost.peer.close()
      await eventually(async () => (await word(left.peer.clientPort!.port, 'isro', 1000)) === 'ro' || undefined)
      expect((await exits(0, ['export', '--server', left.server, '--read-only'])).stdout).to.include('/rescued')
    } finally {
      await Promise.all([left.peer.close(), lost.peer.close()])
    }
  })

  it('keep the old file when an export fails', async () => {
    const file = join(folder, 'app.jsonl')
    writeFileSync(file, 'old')
    await exits(2, ['export', '/missing', file, '--force', '--server', source.server])
    await exits(74, ['export', '/app', join(folder, 'no/file'), '--server', source.server])
    expect(readFileSync(file, 'utf8')).to.equal('old')
  })

  it('show the plan and write nothing without --yes', async () => {
    const { lines } = await load(0, exportOf({ path: '/a', sequence: 9 }, { path: '/a/b' }))
    expect(lines).to.deep.equal([
      'create /a',
      'create /a/b',
      'counter /a',
      'plan: delete 0, set 0, create 2, counter 1, acl 0',
      'dry run: nothing has been changed. --yes imports 2 znodes',
    ])
    expect((await copy(0, '--json')).lines.map(line => JSON.parse(line).kind)).to.include.members(['note', 'dry-run'])
    await expectUnchanged()
  })

  it('replace only with --overwrite, and delete only with --prune', async () => {
    await target.zk.create('/app/empty', Buffer.from('mine'), { parents: true })
    await target.zk.create('/app/old/deep', undefined, { parents: true })
    await target.zk.create('/app/used/session', undefined, { parents: true, ephemeral: true })
    const before = await treeOf(target.zk)
    expect((await copy(3, '--yes')).stderr).to.include('at /app/empty.')
    expect(await treeOf(target.zk)).to.deep.equal(before)
    await copy(0, '--yes', '--overwrite')
    expect(await target.zk.getChildren('/app')).to.include('old')
    await copy(0, '--yes', '--prune')
    expect(await target.zk.getChildren('/app')).to.deep.equal(['__proto__', 'bytes', 'empty', 'used'])
    expect((await copy(0, '--prune')).stdout).to.include('delete 0, set 0, create 0, counter 0, acl 0')
  })

  it('copy from a chroot into a chroot that does not exist yet', async () => {
    await exits(0, ['import', '--from', `${source.server}/app`, '--server', `${target.server}/new`, '--yes'])
    await expectCopied('/new')
    await exits(0, ['import', '--from', source.server, '--server', `${target.server}/all`, '--yes'])
    expect(await target.zk.getChildren('/all')).to.deep.equal(['app'])
  })

  it("keep the ACL of the target's root", async () => {
    const acl = [{ perms: 7, scheme: 'world', id: 'anyone' }]
    await target.zk.setAcl('/', acl)
    await copy(0, '--yes', '--overwrite')
    expect((await target.zk.getAcl('/')).acl).to.deep.equal(acl)
  })

  it('raise a sequence counter, or name it', async () => {
    const file = exportOf({ path: '/queue', sequence: 250 })
    expect((await load(0, file, '--yes', '--counter-gap-max', '249')).stderr).to.include('/queue (by 250)')
    await load(0, file, '--yes')
    expect(await target.zk.create('/queue/', undefined, { sequential: true })).to.equal('/queue/0000000250')
  })

  it('refuse an export that would lack znodes or password hashes', async () => {
    await source.zk.addAuth('digest', 'owner:secret')
    await source.zk.setAcl('/app/empty', CREATOR_ALL_ACL)
    await copy(77, '--auth', OWNER, '--no-acl')
    await source.zk.setAcl('/app/empty', [...CREATOR_ALL_ACL, ...READ_ACL_UNSAFE])
    expect((await copy(77)).stderr).to.include('hides the password hashes')
    await copy(0, '--no-acl', '--yes')
    expect((await target.zk.getAcl('/app/empty')).acl).to.deep.equal(OPEN_ACL_UNSAFE)
    await copy(0, '--from-auth', OWNER, '--overwrite', '--yes')
    await expectCopied()
  })

  it("never open a guarded znode, and continue after Ctrl-C below another user's ACL", async () => {
    const acl = [{ perms: 31, scheme: 'digest', id: 'other:hash' }]
    const stdin = exportOf({ path: '/a', acl, sequence: 2000 }, { path: '/a/b', acl, text: 'secret' })
    const created = firstValueFrom(target.zk.events$('/a'))
    await target.zk.sync()
    const first = new RunningCommand(['import', '-', '--server', target.server, '--auth', OWNER, '--yes'], { stdin })
    await created
    first.stop.deliver('SIGINT')
    expect((await first.ended).stderr).to.include('the import is incomplete')
    await exits(77, ['export', '/a', '--server', target.server])
    await load(0, stdin, '--auth', OWNER, '--overwrite', '--yes')
    for (const path of ['/a', '/a/b']) expect((await target.zk.getAcl(path)).acl).to.deep.equal(acl)
  })

  for (const [znode, code, message] of [
    [{ acl: READ_ACL_UNSAFE }, 64, '--auth digest:'],
    [{ acl: [...OPEN_ACL_UNSAFE, { perms: 1, scheme: 'own', id: 'a' }] }, 64, 'the ACL of /a/b'],
    [{ text: 'x'.repeat(101_000) }, 64, 'the 101000 bytes of /a/b'],
  ] as const)
    it(`learn before the first write that the target refuses: ${message}`, async () => {
      expect((await load(code, exportOf({ path: '/a' }, { path: '/a/b', ...znode }), '--yes')).stderr).to.include(
        message,
      )
      await expectUnchanged()
    })

  it('report a source that changed during the copy', async () => {
    const changed = firstValueFrom(target.zk.events$('/app')).then(() => source.zk.set('/app/empty', undefined))
    expect((await copy(1, '--yes')).stderr).to.match(/the source has changed.*: \/app\/empty\n/)
    await changed
  })

  it('write all other znodes when a client changes one meanwhile, and keep its change', async () => {
    await target.zk.create('/busy')
    const lines = exportOf({ path: '/' }, { path: '/busy', text: 'old' }, { path: '/other', text: 'new' })
    const options = { acls: true, prune: false, counterGapMax: 0, signal: undefined }
    const plan = await planImport(target.zk, await readExport(Readable.from([Buffer.from(lines)]), 'export'), options)
    await target.zk.set('/busy', Buffer.from('live'))
    const { code, message } = await performPlan(target.zk, plan, options).catch(error => error)
    expect([code, /changed \/busy meanwhile.*stop these clients/.test(message)]).to.deep.equal(['BAD_VERSION', true])
    const values = await Promise.all(['/busy', '/other'].map(path => target.zk.get(path)))
    expect(values.map(({ value }) => `${Buffer.from(value!)}`)).to.deep.equal(['live', 'new'])
  })

  it('report znodes that read back differently', async () => {
    await copy(0, '--yes')
    const options = { acls: true, prune: false, counterGapMax: 0, signal: undefined }
    const plan = await planImport(target.zk, await copyFromEnsemble(source.zk, '/app', options), options)
    await target.zk.multi([op.delete('/app/bytes'), op.set('/app/empty')])
    await target.zk.setAcl('/app', READ_ACL_UNSAFE)
    expect(await performPlan(target.zk, plan, options)).to.deep.equal(['/app', '/app/bytes', '/app/empty'])
  })

  it('name the line of a bad file, and write nothing', async () => {
    const bad = (fields: object) => exportOf({ path: '/a' }, { path: '/a/b', ...fields })
    for (const [file, message] of [
      ['', 'line 1: the input is empty'],
      [HEADER, 'the export has no znode'],
      ['{"path":"/a"}', 'line 1: not the header'],
      [HEADER.replace('1', '2'), 'DATA_TOO_NEW'],
      [bad({}).replace(END, ''), 'cut off'],
      [`${bad({})}\n${HEADER}`, 'line 5: a line after the end'],
      ['dataDir=/var/lib/zookeeper', 'line 1: not the header of vivarium export'],
      [`${HEADER}\n{"text":password}`, 'line 2: not an object of JSON\n'],
      [Buffer.from(bad({ text: 'ä' }), 'latin1'), 'line 3: not UTF-8'],
      [bad({ path: '/a' }), 'occurs twice'],
      [bad({ path: '/b' }), 'after its parent'],
      [bad({ path: '/a/..' }), 'path:'],
      [bad({ data: 'x' }), 'no field "data"'],
      [bad({ base64: 'a!' }), 'base64:'],
      [bad({ text: '\ud800' }), 'text:'],
      [bad({ acl: [null] }), 'acl:'],
      [bad({ version: 1.5 }), 'version:'],
      [bad({ mzxid: 5 }), 'mzxid:'],
    ] as const)
      expect((await load(65, file, '--yes')).stderr).to.include(message)
    await expectUnchanged()
  })

  it('refuse flags that would have no effect, and sources that they cannot take', async () => {
    const stdin = exportOf({ path: '/a', text: 'x'.repeat(2 * 1024 * 1024 + 1) })
    const dataDir = join(folder, 'new')
    for (const flags of ['--id 1', '--until 0x1', '--from-tls', '--to a', '--yes --dry-run', `--data-dir ${dataDir}`])
      await load(64, stdin, ...flags.split(' '))
    await load(2, stdin, '--path', '/b')
    await exits(64, ['import', '--data-dir', dataDir])
    await exits(64, ['import', folder, '--data-dir', dataDir])
    await exits(66, ['import', join(folder, 'missing'), '--data-dir', dataDir])
    await exits(65, ['import', '-', '--data-dir', dataDir, '--yes'], { stdin })
    expect(existsSync(dataDir)).to.equal(false)
  })
})
