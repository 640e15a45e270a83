/** The command on JSON in which release 0.12 has marked the defaults of a schema. */
import { expect } from 'chai'
import { type Client, type Peer, settings, text } from '../../../lib/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, serversOf } from '../../support/peers/admin-site.ts'

/** A `~` stands for the mark. */
const marked = (json: string) => json.replaceAll('~', '\t \t')
const STORED = '{"name":"a",~"tls":{"port":1,"key":"k"},"pool":1,~"retries":2}'
const edited = (before: string, after: string) => STORED.replace(before, after)
const REPLACE = 'process.stdout.write(fs.readFileSync(0, "utf8").replace(":2", ":9"))'

// biome-ignore format: a table
const CHANGES: Record<string, [string[], string]> = {
  'settings set of a marked key': [['settings', 'set', '/c', 'retries=9'], edited('~"retries":2', '"retries":9')],
  'settings set of the value that it has': [['settings', 'set', '/c', 'retries=2'], edited('~"retries"', '"retries"')],
  'settings set of a new key': [['settings', 'set', '/c', 'host=db'], edited(':2}', ':2,"host":"db"}')],
  'settings set inside a section': [['settings', 'set', '/c', 'tls.port=1'], edited('~"tls":{"port":1,', '"tls":{"port":1,~')],
  'settings set of a section': [['settings', 'set', '/c', 'tls={"port":5}'], edited('~"tls":{"port":1,', '"tls":{"port":5,~')],
  'settings unset before a marked key': [['settings', 'unset', '/c', 'name', 'pool'], '{~"tls":{"port":1,"key":"k"},~"retries":2}'],
  'settings unset of a marked key': [['settings', 'unset', '/c', 'tls'], '{"name":"a","pool":1,~"retries":2}'],
  set: [['set', '/c', marked(edited(':2', ':9'))], edited('~"retries":2', '"retries":9')],
  multi: [['multi', JSON.stringify(['set', '/c', marked(edited(':2', ':9'))])], edited('~"retries":2', '"retries":9')],
  update: [['update', '/c', '--', process.execPath, '-e', REPLACE], edited('~"retries":2', '"retries":9')],
}

describe('the command unmarks what it changes, and nothing else', () => {
  let peer: Peer
  let zk: Client<string>

  before(async () => {
    peer = (await openPeers(1, { clientPort: { port: 0, host: '127.0.0.1' } }))[0]!
    zk = await peer.client({ codec: text })
    await settings(zk, '/c', { defaults: { name: '', host: '', pool: 0, retries: 7, tls: { port: 443, key: '' } } })
  })
  after(cleanUp)

  for (const [title, [words, expected]] of Object.entries(CHANGES))
    it(title, async () => {
      await zk.set('/c', marked(STORED), { upsert: true })
      const { code, lines } = await vivarium(words, { env: { VIVARIUM_SERVER: serversOf([peer]) } })
      expect(code, lines.join('\n')).to.equal(0)
      expect((await zk.get('/c', { fresh: true })).value).to.equal(marked(expected))
    })
})
