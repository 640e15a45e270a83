import { expect } from 'chai'
import {
  DIGEST_URI,
  DigestMd5Client,
  DigestMd5Server,
  inUtf8,
  proofsOf,
  REALM,
  readDirectives,
} from '../../../../lib/platform/auth/digest-md5.ts'

function sides(username = 'bob', password = 'secret') {
  const server = new DigestMd5Server(new Map([[username, password]]), Buffer.alloc(18, 1))
  const client = new DigestMd5Client({ username, password }, Buffer.alloc(18, 2))
  return { server, client, response: Buffer.from(client.respond(server.challenge)) }
}

describe('DIGEST-MD5', () => {
  it('has the proofs of the example in RFC 2831', () => {
    const host = 'elwood.innosoft.com'
    const exchange = { username: 'chris', password: 'secret', realm: host, uri: `imap/${host}` }
    expect(proofsOf({ ...exchange, nonce: 'OA6MG9tEQGm2hh', cnonce: 'OA6MHXh6VqTrRk' })).to.deep.equal({
      client: 'd388dad90d4bbd760a152321f2143af7',
      server: 'ea40f60335c427b5527b84dbabcdfffd',
    })
  })

  for (const name of ['bob', 'a"b\\,c=d', 'jörg', '鍵🔑', '__proto__'])
    it(`authenticates both sides with the name and password ${name}`, () => {
      const { server, client, response } = sides(name, name)
      const { user, proof } = server.verify(response)
      expect(user).to.equal(name)
      client.verify(proof)
    })

  it('takes a hash of UTF-8, and lets no user act as another', () => {
    const { server } = sides('jörg', 'süß')
    const nonce = readDirectives(server.challenge).get('nonce')!
    const exchange = { realm: REALM, nonce, cnonce: 'c', uri: DIGEST_URI, authzid: 'super' }
    const { client } = proofsOf({ ...exchange, username: inUtf8('jörg'), password: inUtf8('süß') })
    const rest = `cnonce=c,digest-uri="${DIGEST_URI}",authzid="super",response=${client}`
    expect(server.verify(Buffer.from(` Username = "jörg",, realm=${REALM},nonce="${nonce}",${rest}`)).user).to.equal(
      'jörg',
    )
  })

  const changes: [RegExp, string, string][] = [
    [/response=\w+/, 'response=""', 'password is wrong'],
    [/response=\w+/, '', 'has no response'],
    [/qop=auth/, 'qop=auth-conf', 'only qop=auth'],
    [/zookeeper/, 'imap', DIGEST_URI],
    [/$/, ',username="super"', 'twice'],
    [/$/, ',a="', 'not one of DIGEST-MD5'],
    [/$/, ' '.repeat(4096), 'more than 4096 bytes'],
  ]
  for (const [from, to, reason] of changes)
    it(`refuses a response: ${reason}`, () => {
      const { server, response } = sides()
      expect(() => server.verify(Buffer.from(String(response).replace(from, to)))).to.throw(reason)
    })

  it('refuses a server without SASL, and one without the password', () => {
    const { client } = sides()
    const other = sides('bob', 'other')
    expect(() => client.respond(null)).to.throw('not configured')
    for (const proof of [null, Buffer.alloc(0), other.server.verify(other.response).proof])
      expect(() => client.verify(proof)).to.throw('AUTH_FAILED')
  })
})
