/**
 * Decrypts RC2 in CBC mode. OpenSSL 1 and old releases of keytool encrypt the certificates of a key store with it, and
 * node:crypto does not have it. Nothing is ever encrypted with it here.
 * Source: RFC 2268.
 */

/** The permutation of section 2. */
const PI = Buffer.from(
  'd978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2' +
    '179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82' +
    '54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626' +
    '6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7' +
    '08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ec' +
    'c2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731' +
    '2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9' +
    '0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad',
  'hex',
)
const BLOCK_BYTES = 8
const ROTATIONS = [1, 2, 3, 5] as const

/** All bits of the key are effective, as in PKCS#12. The padding stays, and an incomplete block is dropped. */
export function decryptRc2(key: Buffer, iv: Buffer, encrypted: Buffer): Buffer {
  const keys = expanded(key)
  const plain = Buffer.alloc(encrypted.length - (encrypted.length % BLOCK_BYTES))
  let previous = iv
  for (let at = 0; at < plain.length; at += BLOCK_BYTES) {
    const block = encrypted.subarray(at, at + BLOCK_BYTES)
    for (const [i, word] of decryptBlock(keys, wordsOf(block)).entries())
      plain.writeUInt16LE(word ^ previous.readUInt16LE(2 * i), at + 2 * i)
    previous = block
  }
  return plain
}

function expanded(key: Buffer): Uint16Array {
  const { length } = key
  const bytes = Buffer.concat([key], 128)
  for (let i = length; i < 128; i++) bytes[i] = PI[(bytes[i - 1]! + bytes[i - length]!) & 0xff]!
  bytes[128 - length] = PI[bytes[128 - length]!]!
  for (let i = 127 - length; i >= 0; i--) bytes[i] = PI[bytes[i + 1]! ^ bytes[i + length]!]!
  return wordsOf(bytes)
}

/** Undoes sixteen mixing rounds, and the mashing rounds after the fifth and the eleventh. */
function decryptBlock(keys: Uint16Array, words: Uint16Array): Uint16Array {
  const word = (i: number): number => words[i & 3]!
  for (let round = 15; round >= 0; round--) {
    for (let i = 3; i >= 0; i--) {
      const rotated = (word(i) >>> ROTATIONS[i]!) | (word(i) << (16 - ROTATIONS[i]!))
      words[i] = rotated - keys[4 * round + i]! - (word(i - 1) & word(i - 2)) - (~word(i - 1) & word(i - 3))
    }
    if (round === 11 || round === 5) for (let i = 3; i >= 0; i--) words[i] = word(i) - keys[word(i - 1) & 63]!
  }
  return words
}

function wordsOf(bytes: Buffer): Uint16Array {
  return Uint16Array.from({ length: bytes.length / 2 }, (_, i) => bytes.readUInt16LE(2 * i))
}
