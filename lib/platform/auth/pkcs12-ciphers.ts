/**
 * The password-based cryptography of a PKCS#12 file: the integrity check, and the decryption of its parts.
 *
 * - Current tools use PBES2 with AES. Older ones use 3DES for keys and RC2, which Node.js lacks, for certificates.
 * Source: RFC 7292, appendices B and C; RFC 8018; RFC 9579 for PBMAC1.
 */
import { createDecipheriv, createHmac, hash as digest, pbkdf2Sync } from 'node:crypto'
import { type Der, Tag, unusable } from './der.ts'

export const WRONG_PASSWORD = 'its password is wrong or missing, or it is damaged'
/** keytool uses up to 100,000. The derivation blocks the event loop. */
const ITERATIONS_MAX = 1_000_000

const PBES2 = '1.2.840.113549.1.5.13'
const PBMAC1 = '1.2.840.113549.1.5.14'
/** With a shorter key a store could be forged without its password. A longer one only costs time. */
const MAC_KEY_BYTES = { min: 20, max: 128 }
const derivations = new Map([['1.2.840.113549.1.5.12', pbkdf2Sync]])
/** By the identifier of the hash, and by that of its HMAC. */
const hashes = new Map([
  ['1.3.14.3.2.26', 'sha1'],
  ['2.16.840.1.101.3.4.2.4', 'sha224'],
  ['2.16.840.1.101.3.4.2.1', 'sha256'],
  ['2.16.840.1.101.3.4.2.2', 'sha384'],
  ['2.16.840.1.101.3.4.2.3', 'sha512'],
  ['1.2.840.113549.2.7', 'sha1'],
  ['1.2.840.113549.2.8', 'sha224'],
  ['1.2.840.113549.2.9', 'sha256'],
  ['1.2.840.113549.2.10', 'sha384'],
  ['1.2.840.113549.2.11', 'sha512'],
  ['1.2.840.113549.2.12', 'sha512-224'],
  ['1.2.840.113549.2.13', 'sha512-256'],
])
const pbes2Ciphers = new Map([
  ['2.16.840.1.101.3.4.1.2', { cipher: 'aes-128-cbc', keyBytes: 16 }],
  ['2.16.840.1.101.3.4.1.22', { cipher: 'aes-192-cbc', keyBytes: 24 }],
  ['2.16.840.1.101.3.4.1.42', { cipher: 'aes-256-cbc', keyBytes: 32 }],
  ['1.2.840.113549.3.7', { cipher: 'des-ede3-cbc', keyBytes: 24 }],
])
const olderCiphers = new Map([['1.2.840.113549.1.12.1.3', { cipher: 'des-ede3-cbc', keyBytes: 24 }]])
const RC2 = ['1.2.840.113549.1.12.1.5', '1.2.840.113549.1.12.1.6']
const FROM_RC2 =
  'keytool -importkeystore -srckeystore OLD -destkeystore NEW.p12 (Java 11.0.12 or later), ' +
  'or openssl pkcs12 -legacy -in OLD -out NEW.pem'
const Purpose = { key: 1, iv: 2, mac: 3 } as const

interface Derivation {
  readonly hash: string
  readonly password: string
  readonly salt: Buffer
  readonly iterations: number
}

/** @throws BAD_OPTIONS */
export function verifyMac(macData: Der, content: Buffer, password: string): void {
  const algorithm = macData.at(0).at(0)
  const { hash, key } = algorithm.at(0).oid === PBMAC1 ? pbmac1Key(algorithm, password) : olderMacKey(macData, password)
  const mac = createHmac(hash, key).update(content).digest()
  if (!mac.equals(macData.at(0).at(1).octets)) throw unusable(WRONG_PASSWORD)
}

/** The salt and the iterations of the MacData have no meaning with PBMAC1. */
function pbmac1Key(algorithm: Der, password: string) {
  const [derivation, hmac] = [algorithm.at(1).at(0), algorithm.at(1).at(1)]
  known(derivations, derivation)
  const [, , length] = derivation.at(1)
  const { min, max } = MAC_KEY_BYTES
  if (length?.tag !== Tag.integer || length.count < min || length.count > max)
    throw unusable(`the key of its MAC must have a stated length of ${min} to ${max} bytes`)
  return { hash: known(hashes, hmac), key: pbkdf2Key(derivation, password, length.count) }
}

function olderMacKey(macData: Der, password: string) {
  const [, , count] = macData
  const hash = known(hashes, macData.at(0).at(0))
  const from = { hash, password, salt: macData.at(1).octets, iterations: count ? iterationsOf(count) : 1 }
  return { hash, key: derived(from, Purpose.mac, digest(hash, '', 'buffer').length) }
}

/** Padding may follow the plain text. @throws BAD_OPTIONS */
export function decrypt(algorithm: Der, encrypted: Buffer, password: string): Buffer {
  if (RC2.includes(algorithm.at(0).oid)) throw unusable(`it is encrypted with RC2; convert it: ${FROM_RC2}`)
  const { cipher, key, iv } = (algorithm.at(0).oid === PBES2 ? pbes2Keys : olderKeys)(algorithm, password)
  try {
    const decipher = createDecipheriv(cipher, key, iv)
    return Buffer.concat([decipher.update(encrypted), decipher.final()])
  } catch {
    throw unusable(WRONG_PASSWORD)
  }
}

function pbes2Keys(algorithm: Der, password: string) {
  const [derivation, encryption] = [algorithm.at(1).at(0), algorithm.at(1).at(1)]
  const { cipher, keyBytes } = known(pbes2Ciphers, encryption)
  return { cipher, key: pbkdf2Key(derivation, password, keyBytes), iv: encryption.at(1).octets }
}

function pbkdf2Key(derivation: Der, password: string, keyBytes: number): Buffer {
  const derive = known(derivations, derivation)
  const parameters = derivation.at(1)
  const hmac = [...parameters].find(({ tag }) => tag === Tag.sequence)
  const hash = hmac === undefined ? 'sha1' : known(hashes, hmac)
  return derive(password, parameters.at(0).octets, iterationsOf(parameters.at(1)), keyBytes, hash)
}

function olderKeys(algorithm: Der, password: string) {
  const { cipher, keyBytes } = known(olderCiphers, algorithm)
  const parameters = algorithm.at(1)
  const from = { hash: 'sha1', password, salt: parameters.at(0).octets, iterations: iterationsOf(parameters.at(1)) }
  return { cipher, key: derived(from, Purpose.key, keyBytes), iv: derived(from, Purpose.iv, 8) }
}

/** PKCS#12's own key derivation (appendix B.2), which node:crypto does not offer. */
function derived({ hash, password, salt, iterations }: Derivation, purpose: number, length: number): Buffer {
  const blockBytes = hash === 'sha384' || hash === 'sha512' ? 128 : 64
  const inBlocks = (bytes: Buffer) => Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes)
  const input = Buffer.concat([inBlocks(salt), inBlocks(Buffer.from(`${password}\0`, 'utf16le').swap16())])
  let output = Buffer.alloc(0)
  while (output.length < length) {
    let part: Buffer = Buffer.concat([Buffer.alloc(blockBytes, purpose), input])
    for (let i = 0; i < iterations; i++) part = digest(hash, part, 'buffer')
    output = Buffer.concat([output, part])
    for (let at = 0; at < input.length; at += blockBytes) addPlusOne(input.subarray(at), inBlocks(part))
  }
  return output.subarray(0, length)
}

/** Both are big-endian numbers of the length of `addend`. */
function addPlusOne(sum: Buffer, addend: Buffer): void {
  for (let i = addend.length - 1, carry = 1; i >= 0; i--, carry >>= 8) {
    carry += sum[i]! + addend[i]!
    sum[i] = carry
  }
}

function iterationsOf({ count }: Der): number {
  if (count < 1 || count > ITERATIONS_MAX) throw unusable(`it has ${count} iterations, not 1 to ${ITERATIONS_MAX}`)
  return count
}

function known<T>(table: ReadonlyMap<string, T>, algorithm: Der): T {
  const { oid } = algorithm.at(0)
  const found = table.get(oid)
  if (found !== undefined) return found
  throw unusable(`its algorithm ${oid} is not supported; export it again with the defaults of keytool or openssl`)
}
