/**
 * The keys and certificates in a PKCS#12 file (`.p12`, `.pfx`).
 *
 * Node's option `pfx` cannot do this job. It refuses a trust store, which has no key, and the files of older tools.
 * It also trusts each authority in a key store to sign the certificates of clients.
 * Source: RFC 7292, section 4.
 */
import { Der, unusable } from './der.ts'
import { decrypt, verifyMac } from './pkcs12-ciphers.ts'

const DATA = '1.2.840.113549.1.7.1'
const ENCRYPTED_DATA = '1.2.840.113549.1.7.6'
const KEY_BAG = '1.2.840.113549.1.12.10.1.1'
const ENCRYPTED_KEY_BAG = '1.2.840.113549.1.12.10.1.2'
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3'
/** The attribute that `keytool -importcert` sets. */
const TRUSTED_BY_JAVA = '2.16.840.1.113894.746875.1.1'

export interface Pkcs12Entry {
  readonly kind: 'key' | 'certificate' | 'trusted certificate'
  /** PKCS#8 or X.509. */
  readonly der: Buffer
}

/** Leaves out other entries, such as secret keys. @throws BAD_OPTIONS */
export function readPkcs12(file: Buffer, password: string): readonly Pkcs12Entry[] {
  const pfx = new Der(file)
  const [, , macData] = pfx
  const content = contentOf(pfx.at(1), password)
  if (macData !== undefined) verifyMac(macData, content, password)
  const bags = [...new Der(content)].flatMap(part => [...new Der(contentOf(part, password))])
  return bags.flatMap(bag => entryOf(bag, password) ?? [])
}

function contentOf(contentInfo: Der, password: string): Buffer {
  const [{ oid }, content] = [contentInfo.at(0), contentInfo.at(1).at(0)]
  if (oid === DATA) return content.octets
  if (oid !== ENCRYPTED_DATA) throw unusable(`a part of it is not protected by a password, but by ${oid}`)
  const encrypted = content.at(1)
  return decrypt(encrypted.at(1), encrypted.at(2).content, password)
}

function entryOf(bag: Der, password: string): Pkcs12Entry | undefined {
  const value = bag.at(1).at(0)
  switch (bag.at(0).oid) {
    case KEY_BAG:
      return { kind: 'key', der: value.bytes }
    case ENCRYPTED_KEY_BAG:
      return { kind: 'key', der: new Der(decrypt(value.at(0), value.at(1).octets, password)).bytes }
    case CERTIFICATE_BAG: {
      const [, , attributes = []] = bag
      const isTrusted = [...attributes].some(attribute => attribute.at(0).oid === TRUSTED_BY_JAVA)
      return { kind: isTrusted ? 'trusted certificate' : 'certificate', der: value.at(1).at(0).octets }
    }
    default:
      return undefined
  }
}
