/**
 * Verifies the certificate of the other side of a TLS connection, and reports a refusal to both sides.
 *
 * - Names are proven only by a certificate that OpenSSL has verified against `tls.ca` in a full handshake.
 * - Only subject alternative names count: no common name, reverse lookup or wildcard (CVE-2026-24281, CVE-2023-44981).
 * - A refused side gets one frame with the reason. Its own frames are ignored.
 */
import { isIP, type Socket } from 'node:net'
import type { PeerCertificate, TLSSocket } from 'node:tls'
import type { HealthCode } from '../../lib/model/health-causes.ts'
import { clearTimeout, setTimeout } from '../../lib/platform/timers.ts'
import { frameHeader } from '../../lib/platform/transport/frame.ts'
import { encodeRefusal } from '../../lib/platform/transport/handshake.ts'

export interface Verdict {
  /** The names in the certificate. Proven only without a `refusal`. */
  readonly names: readonly string[]
  /** The reason for both sides' logs. It must contain "the certificate " or "no certificate " (transport-errors.ts). */
  readonly refusal: string | undefined
}

/**
 * @param accepted one of these names must be in the certificate. Undefined accepts every name.
 * @example verifyCertificate(socket, ['10.0.0.2']) // { names: ['10.0.0.3'], refusal: '… does not speak for …' }
 */
export function verifyCertificate(socket: TLSSocket, accepted: readonly string[] | undefined): Verdict {
  const certificate = socket.getPeerCertificate()
  if (certificate?.raw === undefined) return { names: [], refusal: 'no certificate was shown' }
  const names = namesOf(certificate)
  const which = `the certificate ${describe(certificate, names)}`
  // A resumed session would use a certificate that was never checked.
  if (!socket.authorized || socket.isSessionReused())
    return { names, refusal: `${which} ${causeOf(String(socket.authorizationError), certificate)}` }
  if (accepted !== undefined && !accepted.some(name => names.includes(canonicalName(name))))
    return { names, refusal: `${which} does not speak for ${accepted.join(', ')}` }
  return { names, refusal: undefined }
}

/** The DNS names (lower case) and IP addresses of a certificate. Empty if it has none. */
export function namesOf(certificate: PeerCertificate | undefined): readonly string[] {
  const text = certificate?.subjectaltname
  // Node.js quotes an entry that contains a comma or other unusual characters. Such a name is not accepted.
  if (typeof text !== 'string' || text.includes('"')) return []
  const names: string[] = []
  for (const entry of text.split(', ')) {
    if (entry.startsWith('DNS:')) names.push(entry.slice('DNS:'.length).toLowerCase())
    else if (entry.startsWith('IP Address:')) names.push(canonicalName(entry.slice('IP Address:'.length)))
  }
  return names.filter(name => name !== '')
}

/** One spelling for each name, so that names can be compared as text. */
export function canonicalName(name: string): string {
  if (isIP(name) !== 6) return name.toLowerCase()
  return new URL(`http://[${name}]/`).hostname.slice(1, -1)
}

const NAME_LENGTH_MAX = 100

/** @example 'CN=peer-2 (peer-2.example, 10.0.0.2)' */
function describe({ subject }: PeerCertificate, names: readonly string[]): string {
  const [name, alternatives] = [textOf(subject), names.join(', ')].map(text => text.slice(0, NAME_LENGTH_MAX))
  return alternatives === '' ? `${name}` : `${name} (${alternatives})`
}

function textOf(name: PeerCertificate['subject'] | undefined): string {
  const common = name?.CN
  return common === undefined ? 'without a common name' : `CN=${common}`
}

function causeOf(code: string, { issuer, valid_from, valid_to }: PeerCertificate): string {
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return `has expired: it was valid until ${valid_to}`
    case 'CERT_NOT_YET_VALID':
      return `is not valid before ${valid_from}`
    case 'INVALID_PURPOSE':
      return 'lacks a key usage: peers need certificates for server and client authentication'
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
      return (
        `has the issuer ${textOf(issuer)}, which the refusing peer does not know: ` +
        'tls.cert must contain the intermediate certificates'
      )
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
      return `is signed by ${textOf(issuer)}, which is not in the tls.ca of the refusing peer`
    default:
      return `was not verified: ${code}`
  }
}

/** The health code of a failed handshake. OpenSSL names the certificate in each error that is about one. */
export function handshakeHealthCode({ code = '' }: NodeJS.ErrnoException): HealthCode {
  if (code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return 'member-silent'
  if (code.includes('UNEXPECTED_EOF')) return 'member-down'
  return /CERT|UNKNOWN_CA|SIGNATURE|KEY/.test(code) ? 'wrong-certificate' : 'link-refused'
}

/** How long the other side has to read the reason and close. */
const LINGER_MS = 250

/**
 * Ends the connection with the reason as its only frame. What the other side sends is dropped.
 * @param raw the TCP socket underneath. Resetting it ends a side that does not read.
 * @param ending holds a function that ends the connection at once, while it is open
 */
export function refuse(socket: TLSSocket, raw: Socket | undefined, reason: string, ending: Set<() => void>): void {
  const frame = encodeRefusal({ code: 'HANDSHAKE_REFUSED', reason })
  const cut = () => {
    raw?.resetAndDestroy()
    socket.destroy()
  }
  const timer = setTimeout(cut, LINGER_MS)
  timer.unref()
  ending.add(cut)
  for (const each of [socket, raw]) each?.on('error', () => undefined)
  socket.once('end', () => socket.destroy())
  socket.once('close', () => {
    clearTimeout(timer)
    ending.delete(cut)
  })
  socket.resume()
  socket.write(Buffer.concat([frameHeader(frame.length), frame]))
}
