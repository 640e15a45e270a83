import { createHash } from 'node:crypto'
import { expect } from 'chai'
import { whyGuessable } from '../../../../lib/platform/auth/guessable-secret.ts'
import { sampleSecret } from '../../../../lib/start/secret-variables.ts'

describe('a secret that is easy to guess', () => {
  it('is a placeholder, the name of a file, or a repetition', () => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the text of an env file
    const placeholders = ['${SECRET_OF_SHOP}', '"${{ secrets.SHOP }}"', '$(openssl rand -hex 32)', '<your secret here>']
    placeholders.push(`shop-\${SECRET}`, '$secret_of_the_shop', 'arn:aws:ssm:eu-west-1:1:parameter/Shop', 'op://Shop/a')
    const files = [
      'secrets/shop-peers',
      '/run/secrets/shop',
      './secrets/Shop-Peers',
      '/config/shop/secret',
      'C:\\shop\\secret',
      'shop-peers.key',
    ]
    const repetitions = ['a'.repeat(16), 'changemechangeme', '0000000000000001']
    for (const [all, why] of [
      [placeholders, 'placeholder'],
      [files, 'file'],
      [repetitions, 'repeats'],
    ] as const)
      for (const secret of all) expect(whyGuessable(secret), secret).to.include(why)
    expect(whyGuessable(Buffer.alloc(32))).to.include('repeats')
    expect(whyGuessable('secret-of-the-shop', () => true)).to.include('file')
  })

  it('is no random one, in any encoding', () => {
    for (let n = 0; n < 5000; n++) {
      const bytes = createHash('sha256').update(`${n}`).digest().subarray(0, 16)
      const printable = String.fromCharCode(...bytes.map(byte => 33 + (byte % 94)))
      for (const secret of [bytes, bytes.toString('base64'), bytes.toString('hex', 0, 8), printable])
        expect(whyGuessable(secret)).to.equal(undefined)
    }
  })

  it('is a sample from the manual, in production only', () => {
    const options = { port: 0, secret: ['only-for-trying-it-out'] }
    expect(sampleSecret(options, 'NODE_ENV is production')).to.include('is a sample from the manual')
    expect(sampleSecret(options, undefined)).to.equal(undefined)
    expect(sampleSecret({ port: 0, secret: 'the secret of this test' }, 'NODE_ENV is production')).to.equal(undefined)
  })
})
