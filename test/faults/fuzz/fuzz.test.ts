/** A short run of every decoder, and mutant decoders that the run must detect. `npm run suite -- fuzz` runs longer. */
import { expect } from 'chai'
import { CborReader } from '../../../lib/model/codec/cbor-reader.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import type { Decoder } from './decoder.ts'
import { codes, decoders } from './decoders.ts'
import { fuzz } from './fuzz-run.ts'

const malformed = (): never => {
  throw new ZooKeeperError('PROTOCOL_ERROR', 'malformed')
}

/** Four bytes with a length, then as many bytes. */
function mutantDecoder(decode: (bytes: Buffer) => Uint8Array): Decoder {
  return {
    name: 'mutantDecoder',
    samples: () => [1, 5, 40].map(length => Buffer.concat([Buffer.from([0, 0, 0, length]), Buffer.alloc(length, 9)])),
    decode,
    encode: value => {
      const body = value as Uint8Array
      const head = Buffer.alloc(4)
      head.writeUInt32BE(body.length)
      return Buffer.concat([head, body])
    },
    isTyped: error => error instanceof ZooKeeperError,
  }
}

async function found(decoder: Decoder, frames = 20_000): Promise<string> {
  return (await fuzz(decoder, frames, 1, { findingsMax: 1, samples: 100 })).findings.join()
}

describe('malformed input', function () {
  this.timeout(60_000)

  for (const decoder of decoders) {
    it(`R5: ends with the error of its decoder: ${decoder.name}`, async () => {
      expect((await fuzz(decoder, 1000, 1, { warmUp: 200, samples: 40 })).findings).to.deep.equal([])
    })
  }

  it('finds nothing wrong with a decoder that is right @mutant', async () => {
    const right = mutantDecoder(bytes => {
      if (bytes.length < 4 || bytes.readUInt32BE(0) !== bytes.length - 4) malformed()
      return bytes.subarray(4)
    })
    expect(await found(right)).to.equal('')
  })

  it('finds a decoder that trusts a length @mutant', async () => {
    const trusting = mutantDecoder(bytes => {
      if (bytes.length < 4) malformed()
      const body = new Uint8Array(Math.min(bytes.readUInt32BE(0), 2 ** 30))
      body.set(bytes.subarray(4, 4 + body.length))
      return body.length === bytes.length - 4 ? body : malformed()
    })
    expect(await found(trusting)).to.match(/allocates \d+ bytes|takes [\d.]+ ms/)
  })

  it('finds a decoder whose time grows with the square of its input @mutant', async () => {
    const slow = mutantDecoder(bytes => {
      let sum = 0
      for (let i = 0; i < bytes.length; i++) for (let j = 0; j < bytes.length; j++) sum += bytes[j]!
      return sum >= 0 && bytes.length >= 4 && bytes.readUInt32BE(0) === bytes.length - 4
        ? bytes.subarray(4)
        : malformed()
    })
    expect(await found(slow, 100_000)).to.match(/takes [\d.]+ ms/)
  })

  it('finds an error that is not the decoder’s own, also behind one that is @mutant', async () => {
    const careless = mutantDecoder(bytes =>
      bytes.readUInt32BE(0) === bytes.length - 4 ? bytes.subarray(4) : malformed(),
    )
    expect(await found(careless)).to.match(/ends with RangeError/)
    const hiding = mutantDecoder(bytes => {
      try {
        return careless.decode(bytes) as Uint8Array
      } catch (cause) {
        throw new ZooKeeperError('PROTOCOL_ERROR', 'malformed', { cause })
      }
    })
    expect(await found({ ...hiding, isTyped: codes('PROTOCOL_ERROR') })).to.match(/cause: RangeError/)
  })

  it('finds a mutant of a real decoder: one that ignores bytes after its last item @mutant', async () => {
    const { prototype } = CborReader
    const { finish } = prototype
    prototype.finish = () => {}
    try {
      for (const name of ['peer message', 'txn', 'session', 'log record'])
        expect(await found(decoders.find(each => each.name === name)!)).to.match(/is accepted and comes back as/)
    } finally {
      prototype.finish = finish
    }
  })

  it('finds a second form of one value @mutant', async () => {
    const lax = mutantDecoder(bytes => {
      if (bytes.length < 4 || bytes.readUInt32BE(0) > bytes.length - 4) malformed()
      return bytes.subarray(4, 4 + bytes.readUInt32BE(0))
    })
    expect(await found(lax)).to.match(/is accepted and comes back as/)
  })

  it('finds a state that a bad input leaves behind, and memory that is kept @mutant', async () => {
    let broken = false
    const spoilt = mutantDecoder(bytes => {
      if (broken) malformed()
      if (bytes.length < 4 || bytes.readUInt32BE(0) !== bytes.length - 4) {
        broken = true
        malformed()
      }
      return bytes.subarray(4)
    })
    expect(await found(spoilt)).to.match(/refuses a valid input afterwards/)
    const kept: number[][] = []
    const keeping = mutantDecoder(() => {
      kept.push(new Array(100).fill(0))
      return malformed()
    })
    delete (keeping as { encode?: unknown }).encode
    const samples = await keeping.samples(1, 3)
    // The decoder must accept the valid samples, and keeps memory only for the others.
    const { decode } = keeping
    keeping.decode = bytes => (samples.some(sample => bytes.equals(sample)) ? bytes : decode(bytes))
    expect(await found(keeping)).to.match(/keeps \d+ bytes/)
  })
})
