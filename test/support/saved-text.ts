/** The ways in which editors and shells save a text file. */
const withCrLf = (text: string) => text.replace(/\r?\n/g, '\r\n')

export const SAVED: readonly (readonly [encoding: string, saved: (text: string) => Buffer])[] = [
  ['UTF-8 with a byte order mark', text => Buffer.from(`\ufeff${withCrLf(text)}`)],
  ['UTF-16, as from Windows PowerShell', text => Buffer.from(`\ufeff${withCrLf(text)}`, 'utf16le')],
  ['UTF-16, big-endian', text => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['UTF-16 without a byte order mark', text => Buffer.from(text, 'utf16le')],
]
