/**
 * The subject of a certificate, formatted as in Java. ACLs compare the text, so it must match exactly.
 *
 * - The last part of the name comes first, and no blank follows a comma: `CN=alice,O=Shop,C=DE`.
 * - An attribute without a keyword, such as an e-mail address, is `OID=#HEX`.
 * Source: RFC 2253; OpenJDK, X500Principal.getName.
 */
import { Der, Tag, unusable } from './der.ts'

const keywords: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
])

const UTF8_STRING = 0x0c
const BMP_STRING = 0x1e
/** PrintableString, T61String, IA5String, GeneralString. */
const BYTE_STRINGS: readonly number[] = [0x13, 0x14, 0x16, 0x1b]
/** The identity goes with each request of its client. */
const SUBJECT_BYTES_MAX = 2048

/**
 * @param certificate in DER
 * @throws BAD_OPTIONS
 */
export function subjectOf(certificate: Buffer): string {
  const signed = new Der(certificate).at(0)
  // Certificates of version 1 have no field for the version.
  const subject = signed.at(signed.at(0).tag === Tag.explicit0 ? 5 : 4)
  if (subject.content.length > SUBJECT_BYTES_MAX) throw unusable(`its subject has more than ${SUBJECT_BYTES_MAX} bytes`)
  const parts = [...subject].map(part => [...part].map(attributeOf).join('+'))
  return parts.reverse().join(',')
}

function attributeOf(attribute: Der): string {
  const [{ oid }, value] = [attribute.at(0), attribute.at(1)]
  const keyword = keywords.get(oid)
  const text = keyword === undefined ? undefined : textOf(value)
  return `${keyword ?? oid}=${text === undefined ? `#${value.bytes.toString('hex')}` : escaped(text)}`
}

function textOf({ tag, content }: Der): string | undefined {
  if (tag === UTF8_STRING) return content.toString()
  if (tag === BMP_STRING && content.length % 2 === 0) return Buffer.from(content).swap16().toString('utf16le')
  return BYTE_STRINGS.includes(tag) ? content.toString('latin1') : undefined
}

function escaped(text: string): string {
  return text
    .replaceAll(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replaceAll(/^[ \r]+|[ \r]+$/g, blanks => blanks.replaceAll(/./gs, '\\$&'))
}
