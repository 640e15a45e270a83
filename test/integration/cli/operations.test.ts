/** The commands of the client, with the same expectations of `vivarium dev` and of Apache ZooKeeper. */
import { expect } from 'chai'
import { ApacheEnsemble, apacheAbsence } from '../../support/zookeeper/apache-ensemble.ts'
import { startDev, Workplace } from './servers.ts'

describe('the commands against vivarium', function () {
  this.timeout(60_000)
  operations(new Workplace(() => startDev()))
})

describe('the commands against Apache ZooKeeper', function () {
  this.timeout(180_000)
  before(function () {
    if (apacheAbsence() === undefined) return
    console.log(`      skipped: ${apacheAbsence()}`)
    this.skip()
  })
  operations(new Workplace(() => ApacheEnsemble.start()))
})

function operations(place: Workplace): void {
  const { run, start, reported } = place
  const codes = async (...lines: string[]): Promise<number[]> => {
    const all = []
    for (const line of lines) all.push((await run(line)).code)
    return all
  }
  const json = async (line: string) => (await run(`${line} --json`)).lines.map(each => JSON.parse(each))

  it('keeps every byte, and lets none steer a terminal', async () => {
    const bytes = Buffer.from(Array.from({ length: 300_000 }, (_, index) => index % 256))
    await run('create /bytes -', { stdin: bytes })
    expect((await run('get /bytes')).bytes.equals(bytes)).to.equal(true)
    await run('set /bytes --base64 /wA=')
    expect((await json('get /bytes'))[0]).to.include({ value: '/wA=', encoding: 'base64' })
    await run('set /bytes', { stdin: '\uFEFF\u001b[2J' })
    expect((await json('get /bytes'))[0]).to.include({ value: '\uFEFF\u001b[2J', encoding: 'utf8' })
    expect((await run('get /bytes', { isTTY: true })).stdout).to.equal('\uFEFF\\u001b[2J\n')
  })

  it('tells by its exit code why it has changed nothing', async () => {
    await run('create /c/d -5 -p')
    const refused = ['exists /no', 'stat /no', 'create /c', 'set /c/d x -v 7', 'delete /c']
    expect(await codes(...refused)).to.deep.equal([1, 2, 3, 4, 5])
    const malformed = ['set /c/d', 'set /c/d ! --base64', `set /c/d -f ${place.folder}/no`, 'delete -r /c/']
    expect(await codes(...malformed)).to.deep.equal([64, 65, 66, 64])
    expect((await run('set /c/d', { stdin: Buffer.alloc(2 ** 21) })).code).to.equal(65)
    expect(await reported('get /c/d')).to.deep.equal([0, '-5'])
    const accepted = ['create /c --if-missing', 'delete -r /c', 'delete /c --if-exists', 'set /c 1 --upsert', 'sync /c']
    expect(await codes(...accepted)).to.deep.equal([0, 0, 0, 0, 0])
  })

  it('lists and counts', async () => {
    await codes('create /t/a/x 1 -p', 'create /t/b')
    expect(await reported('ls /t')).to.deep.equal([0, 'a', 'b'])
    expect(await reported(`ls -r -s ${place.server}/t`)).to.deep.equal([0, '/a', '/a/x', '/b'])
    expect(await reported('tree /t --values')).to.deep.equal([0, '/t', '├── a', '│   └── x = 1', '└── b'])
    expect(await reported('tree /t --depth 1')).to.deep.equal([0, '/t', '├── a', '└── b'])
    expect(await reported('count /t')).to.deep.equal([0, '3'])
    expect((await json('stat /t'))[0].stat).to.include({ numChildren: 2, ephemeralOwner: '0x0' })
    expect(await reported('create /t/ --sequential')).to.deep.equal([0, '/t/0000000002'])
  })

  it('keeps an ephemeral znode until its signal', async () => {
    const holder = start('create /e --ephemeral')
    await holder.line(/until this command ends/)
    expect(await codes('exists /e')).to.deep.equal([0])
    expect([(await holder.end()).code, ...(await codes('exists /e'))]).to.deep.equal([0, 1])
  })

  it('sets ACLs, and lists past a znode that it may not read', async () => {
    const alice = '--auth digest:alice:a:b'
    await codes('create /p/z -p', `create /p/own --acl auth::ra ${alice}`)
    expect(await codes('get /p/own', `get /p/own ${alice}`)).to.deep.equal([77, 0])
    expect(await run('ls -r /p')).to.include({ code: 77, stdout: '/p/own\n/p/z\n' })
    expect(await reported(`whoami ${alice}`)).to.include('digest:alice')
    await run(`acl /p/own world:anyone:r,ip:127.0.0.1:wc ${alice}`)
    expect(await reported('acl /p/own')).to.deep.equal([0, 'world:anyone:r', 'ip:127.0.0.1:cw'])
  })

  it('performs all steps or none', async () => {
    const stdin = '\uFEFFcreate /m "a b"\r\n\r\n# why\r\n["create", "/m/n", "x\\ny"]\r\n'
    expect(await reported('multi', { stdin: `${stdin}set /m` })).to.deep.equal([
      64,
      'BAD_ARGUMENTS: line 5: VALUE is missing',
    ])
    expect((await run('multi', { stdin: `${stdin}check /m -v 9` })).code).to.equal(4)
    expect(await reported('multi', { stdin })).to.deep.equal([0, '/m', '/m/n'])
    const read = await run(['multi', 'get /m', 'get /no', 'ls /m', 'get /m/n'])
    expect(read).to.include({ code: 2, stdout: '/m = a b\n/m: n\n/m/n = "x\\ny"\n' })
  })

  it('loses no update, and writes nothing if the program fails', async () => {
    await run('create /u 0')
    await Promise.all([1, 2, 3].map(() => run(['update', '/u', '--', 'sh', '-c', 'echo $(($(cat) + 1))'])))
    expect(await codes('update /u -- false', 'update /u -- no-such-program')).to.deep.equal([1, 127])
    expect(await reported('get /u')).to.deep.equal([0, '3'])
  })

  it('prints changes as they come', async () => {
    await run('create /w 0')
    const watches = ['-r -n 3', '--children -n 2', '--events -r -n 3', '-n 1'].map(flags => start(`watch /w ${flags}`))
    await Promise.all(watches.map(watch => watch.line(/^watching/)))
    await run('create /w/a 1')
    await Promise.all(watches.slice(0, 2).map(watch => watch.line(/^created/)))
    await run('set /w 2')
    await watches[0]!.line(/^changed/)
    await run('delete /w/a')
    expect(await Promise.all(watches.map(async ({ ended }) => (await ended).stdout))).to.deep.equal([
      'present /w = 0\ncreated /w/a = 1\nchanged /w = 2\ndeleted /w/a\n',
      'created /w/a\ndeleted /w/a\n',
      'created /w/a\ndataChanged /w\ndeleted /w/a\n',
      'present /w = 0\nchanged /w = 2\n',
    ])
  })

  it('does not report success for a change that never came', async () => {
    const watch = start('watch /never --count 1')
    await watch.line(/^watching/)
    expect((await watch.end()).code).to.equal(143)
  })

  it('gives a lock to one program at a time', async () => {
    const holder = place.spawn('lock', '/l', '--name', 'first', '--', 'sh', '-c', 'echo held; exec sleep 600')
    await holder.line(/held/)
    expect(await codes('lock /l -w 0 -- true', 'lock /l -w 50 -- true')).to.deep.equal([75, 75])
    expect(await reported('leader /l')).to.deep.equal([0, 'first'])
    const next = run(['elect', '/l', '--', 'sh', '-c', 'exit 9'])
    holder.signal('SIGTERM')
    expect([(await holder.ended).code, (await next).code]).to.deep.equal([143, 9])
    expect(await codes('lock /l -- no-such-program', 'lock /l -- /bin/sh/x', 'leader /l')).to.deep.equal([127, 126, 1])
  })

  it('runs a script in one session, up to the first failure', async () => {
    const stdin = '\uFEFFcreate s\r\n\r\ncd s\ncreate -e "a b" 1\nget a\\ b # why\nephemerals ..\ncd no\ncreate late\n'
    const ended = await run('shell', { stdin })
    expect(ended).to.include({ code: 2, stdout: '/s\n/s/a b\n1\n/s/a b\n' })
    expect(ended.stderr).to.include('line 7')
    expect(await reported('ls /s')).to.deep.equal([0])
  })

  it('shows each member, and says when --server does not name all', async () => {
    const members = await json('status')
    expect(members.map(({ role }) => role)).to.have.members(['leader', 'follower', 'follower'])
    for (const { epoch, zxid, lag, role, version, safeToStop } of members) {
      expect(safeToStop).to.be.a(version.includes('vivarium') ? 'boolean' : 'undefined')
      expect(epoch)
        .to.equal(Number(BigInt(zxid) >> 32n))
        .and.be.above(0)
      if (role === 'leader') expect(lag).to.equal(0)
      else expect(lag).to.be.a('number')
    }
    expect((await run(`status -s ${members[0].server}`)).stderr).to.include('has 3 members')
  })
}
