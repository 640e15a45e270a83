/**
 * The decoders of TLS and SASL. stores/ has one certificate and no key, in four forms of
 * `openssl pkcs12 -export -nokeys -iter 1 -passout pass:fuzz`. Three have no MAC, so that changes reach their content.
 */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { readJaasUsers } from '../../../lib/cli/zoo-cfg/cfg-sasl.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import { DigestMd5Client, DigestMd5Server } from '../../../lib/platform/auth/digest-md5.ts'
import { pemBlocks } from '../../../lib/platform/auth/key-store.ts'
import { readPkcs12 } from '../../../lib/platform/auth/pkcs12.ts'
import { subjectOf } from '../../../lib/platform/auth/x509-subject.ts'
import type { Decoder } from './decoder.ts'

const store = (name: string) => readFileSync(new URL(`stores/${name}.p12`, import.meta.url))
const certificate = () => readPkcs12(store('plain'), '')[0]!.der
const user = { username: 'j"ö\\rg', password: 'secret' }
const server = new DigestMd5Server(new Map([[user.username, user.password]]), Buffer.alloc(18, 1))
const client = new DigestMd5Client(user, Buffer.alloc(18, 2))
const inToken = (error: unknown) => hasCode(error, 'AUTH_FAILED')
const inFile = (error: unknown) => hasCode(error, 'BAD_OPTIONS')

export const authDecoders: readonly Decoder[] = [
  {
    name: 'SASL challenge',
    samples: () => [server.challenge],
    decode: bytes => client.respond(bytes),
    isTyped: inToken,
  },
  {
    name: 'SASL response',
    samples: () => [client.respond(server.challenge)],
    decode: bytes => server.verify(bytes),
    isTyped: inToken,
  },
  { name: 'X.509 subject', samples: () => [certificate()], decode: subjectOf, isTyped: inFile },
  {
    name: 'PKCS#12',
    samples: () => ['aes', '3des', 'plain'].map(store),
    decode: bytes => readPkcs12(bytes, 'fuzz'),
    isTyped: inFile,
  },
  {
    name: 'PEM',
    samples: () => [Buffer.from(String(new X509Certificate(certificate())).repeat(2))],
    decode: bytes => pemBlocks(bytes, 'CERTIFICATE'),
    isTyped: inFile,
  },
  {
    name: 'JAAS file',
    samples: () => [Buffer.from('/* a */ Server { // b\n a.B required user_a="x\\"\\101" user_b=y; };\nClient {};')],
    decode: bytes => readJaasUsers(bytes.toString(), 'Server'),
    isTyped: inFile,
  },
]
