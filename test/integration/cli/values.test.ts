/** Values arrive in a znode as they were typed, and names cannot forge a line of output. */
import { expect } from 'chai'
import { connect } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { Workplace } from './servers.ts'

const OPEN = [{ scheme: 'world', id: 'anyone', perms: 31 }]

describe('values and names on the command line', function () {
  this.timeout(60_000)
  const place = new Workplace()
  const { run, reported } = place
  const stored = async () => (await run('get /a')).stdout
  beforeEach(() => run('set /a old --upsert'))

  it('refuses a value that looks like flags, and stores it after --', async () => {
    for (const value of ['-Dhost=db', '-hfile', '-hv', '--help=me', '-h-', '-p-x', '-e-1'])
      for (const line of [`set /a ${value}`, `create /b ${value}`])
        expect(await run(line), line).to.include({ code: 64, stdout: '' })
    expect(await stored()).to.equal('old')
    for (const value of ['-Dhost=db', '-', '--', '-h'])
      for (const words of [`set /a -- ${value}`, ['multi', `set /a -- ${value}`]]) {
        await run('set /a old')
        await run(words, { stdin: 'not this' })
        expect(await stored()).to.equal(value)
      }
  })

  it('still prints the help beside other flags', async () => {
    for (const line of ['ls -rh', 'set /a -h', 'set --unknown --help'])
      expect((await run(line)).stdout, line).to.include('Options')
  })

  it('empties a znode by an empty input or output only with --allow-empty', async () => {
    for (const line of [
      ['set', '/a', '-'],
      ['update', '/a', '--', 'true'],
      ['update', '/a', '--', 'echo'],
    ]) {
      await run('set /a old')
      const { code, stderr } = await place.run(line)
      expect([code, stderr.includes('--allow-empty'), await stored()], stderr).to.deep.equal([64, true, 'old'])
      expect((await place.run(line.toSpliced(2, 0, '--allow-empty'))).code).to.equal(0)
      expect((await stored()).trim()).to.equal('')
      expect((await place.run(line)).code).to.equal(0)
    }
  })

  it('empties settings only with --allow-empty', async () => {
    await run('set /a {"retries":1}')
    expect((await place.run(['set', '/a', ''])).code).to.equal(64)
    expect((await place.run(['set', '/a', '', '--allow-empty'])).code).to.equal(0)
  })

  it('stores JSON as it was typed in the shell and in a step', async () => {
    const json = String.raw`{"retries": 3, "path": "C:\\a #b", "it's": ["]\""]}`
    for (const command of ['shell', 'multi']) {
      await run('set /a old')
      expect(await reported(command, { stdin: `set /a ${json} --version -1 # why\n` })).to.deep.equal([0])
      expect(await stored()).to.equal(json)
    }
  })

  it('refuses a line if the rules of sh would remove what looks like part of a value', async () => {
    await run('set /a old')
    for (const command of ['shell', 'multi'])
      for (const value of ['{"a":1,}', "{'a':1}", 'name="x"', 'C:\\data', '#ff0000'])
        expect((await run(command, { stdin: `set /a ${value} \n` })).stderr, value).to.include('removed, as in sh')
    expect(await stored()).to.equal('old')
  })

  it('shows the control characters of a name as escapes', async () => {
    const [name, shown] = ['a\nb\t\r\x1b', String.raw`a\u000ab\u0009\u000d\u001b`]
    const zk = await connect(place.server)
    place.atEnd(() => zk.close())
    await new Lock(zk, '/lock', { name }).acquire()
    await zk.create('/guarded', undefined, { acl: [{ scheme: 'digest', id: `${name}:x`, perms: 1 }, ...OPEN] })
    expect(await reported('leader /lock')).to.deep.equal([0, shown])
    expect(await reported('acl /guarded')).to.deep.equal([0, `digest:${shown}:x:r`, 'world:anyone:cdrwa'])
    expect(await reported(['whoami', '--auth', `digest:${name}:x`])).to.include(`digest:${shown}`)
    expect((await run(['set', '/a', '--file', name])).lines).to.have.length(1)
    expect(JSON.parse((await run('leader /lock --json')).stdout).leader.name).to.equal(name)
  })

  it('lists a name with a direction control as it is in a pipe, and with an escape in a terminal', async () => {
    expect((await run(['create', '/a/b\u200e', 'gold'])).stdout).to.equal('/a/b\u200e\n')
    expect((await run('ls /a')).stdout).to.equal('b\u200e\n')
    expect((await run('ls /a --recursive')).stdout).to.equal('/a/b\u200e\n')
    expect((await run('ls /a', { isTTY: true })).stdout).to.equal('b\\u200e\n')
  })

  it('keeps the lines and tabs of a value in a terminal', async () => {
    await run(['set', '/a', 'a\n\tb'])
    expect((await run('get /a', { isTTY: true })).stdout).to.equal('a\n\tb\n')
  })
})
