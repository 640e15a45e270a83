/** What a link without TLS sends, for a fixed secret, fixed nonces and a fixed key exchange. */
import { expect } from 'chai'
import { FrameCipher } from '../../../../transports/tcp/frame-cipher.ts'
import { SharedSecret } from '../../../../transports/tcp/shared-secret.ts'

const secret = new SharedSecret(Buffer.from('the secret of this test'))
const filled = (length: number, byte: number) => Buffer.alloc(length, byte)
const transcript = { dialler: filled(32, 1), acceptor: filled(32, 2), publicKeys: [filled(65, 3), filled(65, 4)] }
const cipher = () => new FrameCipher(secret.exchangedKey(transcript, filled(32, 5), 'frames of the dialler', 32))
const hexOf = (...parts: readonly Uint8Array[]) => Buffer.concat(parts).toString('hex')
const hello = (sender: FrameCipher) => hexOf(...sender.protect([Buffer.from('he'), Buffer.from('llo')], 5))

const PROOF = '4f2f32b233fbaf0225b445691c14f1d6ce43b3c24f112bf49fa002640a19f1f6'
const FRAMES = ['6cfe513d2136702b73c260bc3ab220fb13bb142e86', '3a2b75685580d319403c47d5cd67880f94e3eb5709']
const WITH_NEXT_KEY = 'a0c05473eea1b67e30805d521d4539cd6d4fe3d118'

describe('the golden data of a link with the cipher', () => {
  it('has the proof, and the first frames', () => {
    const [sender, receiver] = [cipher(), cipher()]
    expect(hexOf(secret.prove('acceptor', transcript))).to.equal(PROOF)
    expect([hello(sender), hello(sender)]).to.deep.equal(FRAMES)
    expect(FRAMES.map(frame => `${receiver.open(Buffer.from(frame, 'hex'))}`)).to.deep.equal(['hello', 'hello'])
  })

  it('has the next key on both sides after 256 MiB', () => {
    const [sender, receiver, frame] = [cipher(), cipher(), Buffer.alloc(2 ** 22 - 16)]
    for (let count = 0; count < 64; count++) receiver.open(Buffer.concat(sender.protect([frame], frame.length)))
    expect(hello(sender)).to.equal(WITH_NEXT_KEY)
    expect(`${receiver.open(Buffer.from(WITH_NEXT_KEY, 'hex'))}`).to.equal('hello')
  })
})
