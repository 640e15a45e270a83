/** The checks of `vivarium/testing/compliance` catch mutants. */
import { expect } from 'chai'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Connection, ConnectionHandlers, Transport } from '../../../lib/platform/transport/transport.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import type { Recovered } from '../../../lib/storage/storage.ts'
import { type Check, storageChecks, transportChecks } from '../../../lib/testing/compliance/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'

/** Runs the only check whose name contains `words`. */
async function outcomeOf(checks: readonly Check[], words: string): Promise<string> {
  const found = checks.filter(({ name }) => name.includes(words))
  expect(found, words).to.have.lengthOf(1)
  return found[0]!.run().then(
    () => 'passes',
    (error: Error) => error.message,
  )
}

/** The memory transport with changed connections. */
function checksOfMutant(change: (connection: Connection) => Partial<Connection>): Check[] {
  const network = memoryNetwork()
  const wrap = (connection: Connection): Connection => {
    const changed = change(connection)
    return new Proxy(connection, {
      get(target, name) {
        const value = Reflect.get(name in changed ? changed : target, name)
        return typeof value === 'function' ? value.bind(name in changed ? changed : target) : value
      },
    })
  }
  const transport = (name: string): Transport => {
    const real = memory({ network, name })
    return {
      address: real.address,
      understands: address => real.understands(address),
      listen: accept => real.listen(connection => accept(wrap(connection))),
      dial: async (address, options) => wrap(await real.dial(address, options)),
      close: () => real.close(),
    }
  }
  let count = 0
  return transportChecks({
    create: () => transport(`peer-${++count}`),
    createAt: address => transport(address.slice('memory://'.length)),
    unusedAddress: () => 'memory://none',
    connections: 10,
  })
}

function started(connection: Connection, change: (handlers: ConnectionHandlers) => Partial<ConnectionHandlers>) {
  return {
    start: (handlers: ConnectionHandlers) => {
      const { frame, closed, drained } = handlers
      connection.start({ frame, closed, drained, ...change(handlers) })
    },
  }
}

describe('the checks of a transport', () => {
  it('pass for a correct one', async () => {
    const checks = checksOfMutant(() => ({}))
    expect(new Set(checks.map(each => each.name)).size).to.equal(checks.length)
    for (const { name, run } of checks.filter(each => /^(frames|listening)/.test(each.name)))
      expect(await run(), name).to.equal(undefined)
  })

  it('find a pause without effect', async () => {
    const checks = checksOfMutant(() => ({ pause: () => undefined }))
    expect(await outcomeOf(checks, 'nothing after the current frame until resume')).to.include('3 frames came, not 1')
  })

  it('find an end that is reported twice', async () => {
    const checks = checksOfMutant(connection =>
      started(connection, ({ closed }) => ({
        closed(error) {
          closed(error)
          closed(error)
        },
      })),
    )
    expect(await outcomeOf(checks, 'names the other side')).to.include('closed() of')
  })

  it('find a frame after the end', async () => {
    const checks = checksOfMutant(connection =>
      started(connection, ({ closed, frame }) => ({
        closed(error) {
          closed(error)
          frame(Buffer.from('late'))
        },
      })),
    )
    expect(await outcomeOf(checks, 'names the other side')).to.include('arrived after closed()')
  })
})

describe('the checks of a storage', () => {
  class Forgetful extends MemoryStorage {
    override async open(): Promise<Recovered> {
      const recovered = await super.open()
      return { ...recovered, suffix: recovered.suffix.slice(0, -1) }
    }
  }
  class Lenient extends MemoryStorage {
    override async saveEpochs(): Promise<void> {}
  }
  const checksOf = (Store: typeof MemoryStorage) =>
    storageChecks({
      create() {
        const storage = new Store({ ensemble: 'test', peer: 1 as PeerId })
        return { storage: () => storage }
      },
    })

  it('leave out the limits of history that a storage does not have', () => {
    expect(checksOf(MemoryStorage).filter(({ name }) => /^history/.test(name))).to.deep.equal([])
  })

  it('find an entry that is lost', async () => {
    expect(await outcomeOf(checksOf(Forgetful), 'has every appended entry again')).to.include('strictly deep-equal')
  })

  it('find epochs that may decrease', async () => {
    expect(await outcomeOf(checksOf(Lenient), 'never decrease')).to.equal('{"accepted":2,"current":2} is accepted')
  })
})
