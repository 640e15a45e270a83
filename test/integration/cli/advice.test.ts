/** The hints that commands print after a server error, and the warning about a digest that is not a hash. */
import { expect } from 'chai'
import { digestOf } from '../../../lib/index.ts'
import { Workplace } from './servers.ts'

describe('the advice of the commands', function () {
  this.timeout(20_000)
  const place = new Workplace()
  const said = async (...given: Parameters<Workplace['run']>) => (await place.run(...given)).stderr

  it('names the flags for an identity, and in the shell its command', async () => {
    await place.run('create /private --acl auth::cdrwa --auth digest:alice:secret')
    expect(await said('get /private')).to.match(/^NO_AUTH: .*\n.*--auth/)
    expect(await said('shell', { stdin: 'get /private\n' })).to.match(/^NO_AUTH: .*\n.*addauth/)
    expect(await said('create /own --acl auth::cdrwa')).to.match(/^INVALID_ACL: .*\n.*--auth/)
  })

  it('says that --auth begins with a scheme, and shows no part of it', async () => {
    const text = await said('ls / --auth carol:hush')
    expect(text).to.match(/^AUTH_FAILED: .*\n.*digest:USER:PASSWORD/)
    expect(text).to.not.match(/carol|hush/)
  })

  it('says how to find the current version', async () => {
    await place.run('create /versioned')
    expect(await said('set /versioned x --version 7')).to.match(/^BAD_VERSION: .*\nstat /)
  })

  it('names the subcommand that a misspelt one may mean', async () => {
    expect(await said('queue paus /mails')).to.include('Did you mean pause?')
    expect(await said('queue mails')).to.include('is not a znode path')
  })

  it('names a flag for an empty input that then works', async () => {
    await place.run('create /emptied {}')
    expect(await said('set /emptied', { stdin: '' })).to.include('--allow-empty')
    expect(await said('set /emptied --allow-empty', { stdin: '' })).to.equal('')
    expect((await place.run('get /emptied')).stdout).to.equal('')
  })

  it('names the chroot in which a znode is missing', async () => {
    expect(await said(`ls / --server ${place.server}/shop`)).to.match(/^NO_NODE: .*\n.*chroot \/shop/)
    expect(await said('ls /shop')).to.equal('NO_NODE: getChildren /shop\n')
  })

  it('refuses a password in place of its hash, and does not show it', async () => {
    await place.run('create /open')
    const acl = 'world:anyone:a,digest:alice:hush:r'
    for (const line of [`create /open --acl ${acl}`, `acl /open ${acl}`, ['multi', `create /step --acl ${acl}`]]) {
      const { code, stderr } = await place.run(line)
      expect(code).to.equal(64)
      expect(stderr).to.match(/no password matches the entry for digest:alice/)
      expect(stderr).to.not.include('hush')
    }
    for (const algorithm of ['sha1', 'sha256', 'sha384', 'sha512'])
      expect(await said(`acl /open world:anyone:a,digest:${digestOf('alice:hush', algorithm)}:r`)).to.equal('')
  })
})
