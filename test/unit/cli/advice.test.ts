import { expect } from 'chai'
import { adviceFor } from '../../../lib/cli/run.ts'
import { connectionOf } from '../../../lib/cli/server-flags.ts'
import { vivarium } from '../../support/command-line.ts'

describe('the advice after a lost connection', () => {
  it('says how to name a server only if the default one does not answer', () => {
    const advice = (flags: object, hadSession = false) =>
      adviceFor('CONNECTION_LOSS', {
        hints: undefined,
        connection: connectionOf(flags, {}),
        isShell: false,
        hadSession,
      })
    expect(advice({}).join()).to.match(/--server.*vivarium dev/)
    expect(advice({}, true)).to.deep.equal([])
    expect(advice({ server: '127.0.0.1:12181' })).to.deep.equal([])
  })
})

describe('the error about the URL of a database in the wrong place', () => {
  it('has no password', async () => {
    for (const url of ['postgres://app:hunter2@127.0.0.1/shop', 'postgresql://127.0.0.1/shop?password=hunter2']) {
      for (const words of [[url], ['ls', url], ['ls', url, '--json'], ['verify', url]]) {
        const { stderr } = await vivarium(words)
        expect(stderr).to.include('127.0.0.1/shop').and.not.include('hunter2')
      }
    }
  })

  it('has none of the keywords of libpq', async () => {
    for (const text of ['host=db password=hunter2 user=a', "host=db password = 'a \\' hunter2'", 'password=a"hunter2'])
      for (const words of [
        ['ls', text],
        ['ls', '--server', text],
      ])
        expect((await vivarium(words)).stderr)
          .to.include('BAD_ARGUMENTS')
          .and.not.include('hunter2')
  })
})
