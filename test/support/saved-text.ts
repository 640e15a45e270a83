/** The ways in which editors and shells save a text file. */
export const withMarkAndCrLf = (text: string) => Buffer.from(`\ufeff${text.replace(/\r?\n/g, '\r\n')}`)

export const NOT_UTF8: readonly (readonly [encoding: string, saved: (text: string) => Buffer])[] = [
  ['UTF-16, as from Windows PowerShell', text => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16, big-endian', text => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['UTF-16 without a byte order mark', text => Buffer.from(text, 'utf16le')],
]
