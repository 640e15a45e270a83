/** The tables of docs/reference/options.md have the names, defaults and bounds of the code. */
import { expect } from 'chai'
import { readZooCfg } from '../../lib/cli/zoo-cfg/zoo-cfg.js'
import { resolveClientOptions } from '../../lib/client/values/client-options.js'
import { clientPortNumbers, resolveAdminServer, resolveClientPort } from '../../lib/host/options/client-port-options.js'
import { type PeerOptions, resolvePeerOptions } from '../../lib/host/options/peer-options.js'
import { hasCode } from '../../lib/model/errors.js'
import { variableNames } from '../../lib/start/variables.js'
import { resolveEnsembleOptions } from '../../lib/testing/ensemble-options.js'
import { resolveTcpOptions, type TcpOptions } from '../../transports/tcp/tcp-options.js'
import { numberIn, rowsUnder } from './tables.js'

const PAGE = 'docs/reference/options.md'

interface Row {
  readonly name: string
  readonly byDefault: string
  readonly bounds: string
  /** The last cell. In the tables of the client port it is ZooKeeper's name. */
  readonly last: string
}

function optionsUnder(heading: string): Row[] {
  return rowsUnder(PAGE, heading).flatMap(([names = '', byDefault = '', bounds = '', ...rest]) =>
    names.split(', ').map(name => ({ name: bare(name), byDefault, bounds, last: rest.at(-1) ?? '' })),
  )
}

function bare(text: string): string {
  return text.replaceAll('`', '')
}

function boundsOf({ bounds }: Row): [number, number] | undefined {
  const [low, high] = bounds.split(' … ').map(numberIn)
  return low === undefined || high === undefined ? undefined : [low, high]
}

function errorOf(make: () => unknown): string | undefined {
  try {
    make()
    return undefined
  } catch (error) {
    if (!hasCode(error, 'BAD_OPTIONS')) throw error
    return (error as Error).message
  }
}

const errorOfPeer = (options: object) =>
  errorOf(() => resolvePeerOptions({ id: 1, dataDir: ':memory:', ...options } as PeerOptions))

describe('the tables of docs/reference/options.md: start', () => {
  it('have every variable, and no other', () => {
    const named = rowsUnder(PAGE, '### Variables').flatMap(([names = '']) => names.match(/VIVARIUM_\w+/g) ?? [])
    expect([...new Set(named)]).to.have.members([...variableNames])
  })
})

describe('the tables of docs/reference/options.md: Peer.open', () => {
  const rows = optionsUnder('## `Peer.open(options)`')

  it('have every option, and no other', () => {
    const named = rows.map(({ name }) => name)
    expect(named.filter(name => errorOfPeer({ [name]: Symbol() })?.includes('is not an option'))).to.deep.equal([])
    const {
      protocol,
      config,
      dataDir,
      warnings,
      reconfigRequested: _,
      ...resolved
    } = resolvePeerOptions({ id: 1, dataDir: ':memory:' })
    expect([config.members.length, dataDir, warnings]).to.deep.equal([1, ':memory:', []])
    // Not options. They must be equal on all members, do not concern users, or follow from linkQueueBytesMax.
    const {
      digestEvery,
      applyAtOnce,
      readOnlyAfterMs,
      inFlightBytesMax,
      emptyDiffMax,
      emptyDiffMembersMax,
      ownThread: thread,
      firstEpoch,
      ...chosen
    } = protocol
    expect([emptyDiffMax, emptyDiffMembersMax]).to.deep.equal([10_000, 500])
    expect([digestEvery, applyAtOnce, readOnlyAfterMs, inFlightBytesMax]).to.deep.equal([128, 1000, 2000, 2 ** 23])
    const derived = { thread, epochFromClock: firstEpoch === 'clock' }
    const known = [...Object.keys(resolved), ...Object.keys({ ...chosen, ...derived }), 'dataDir', 'members']
    const partsOfJoin = ['bootstrap', 'zone', 'recover', 'joinTimeoutMs', 'signal']
    expect(named.sort()).to.deep.equal([...known, ...partsOfJoin].sort())
  })

  for (const row of rows) {
    const bounds = boundsOf(row)
    if (bounds === undefined || row.name === 'ensemble') continue
    const [low, high] = bounds
    it(`${row.name} is from ${row.bounds}`, () => {
      // Only validation errors about the number itself count. Set alone, a session timeout or notification time may
      // also conflict with the default of the other.
      const wrong = (value: number) => errorOfPeer({ [row.name]: value })?.includes(`${row.name} must be`) ?? false
      expect([low - 1, low, high, high + 1].map(wrong)).to.deep.equal([true, false, false, true])
    })
  }

  it('ensemble has 1 to 255 bytes', () => {
    expect(rows.find(({ name }) => name === 'ensemble')?.bounds).to.equal('1 … 255 bytes')
    const wrong = (ensemble: string) => errorOfPeer({ ensemble }) !== undefined
    expect(['', 'é', 'é'.repeat(127), 'é'.repeat(128)].map(wrong)).to.deep.equal([true, false, false, true])
  })

  it('have the defaults', () => {
    const { protocol, ...resolved } = resolvePeerOptions({ id: 1, dataDir: ':memory:' })
    const actual = new Map(Object.entries({ ...resolved, ...protocol }))
    const documented = rows.flatMap(({ name, byDefault }) => {
      const ticks = /^(\d+) × `tickMs`$/.exec(byDefault)
      const value = ticks === null ? numberIn(byDefault) : Number(ticks[1]) * protocol.tickMs
      return value === undefined ? [] : [[name, value] as const]
    })
    expect(documented.length).to.be.above(10)
    for (const [name, value] of documented) expect(actual.get(name), name).to.equal(value)
  })
})

describe('the tables of docs/reference/options.md: clientPort', () => {
  const rows = optionsUnder('## `clientPort`')
  const admin = optionsUnder('### `adminServer`')
  const port = rows.filter(row => !admin.some(({ name, last }) => name === row.name && last === row.last))

  it('have every option, with its default', () => {
    const errors: string[] = []
    const resolved = new Map(Object.entries(resolveClientPort(0, errors, false) ?? {}))
    expect(errors).to.deep.equal([])
    expect(port.map(({ name }) => name).sort()).to.deep.equal([...resolved.keys()].sort())
    for (const { name, byDefault } of port)
      if (numberIn(byDefault) !== undefined) expect(numberIn(byDefault), name).to.equal(resolved.get(name))
  })

  it('have the bounds', () => {
    for (const row of port) {
      const known = clientPortNumbers[row.name as keyof typeof clientPortNumbers]
      if (row.name !== 'port') expect(boundsOf(row), row.name).to.deep.equal(known && [known.min, known.max])
      const key: string = known !== undefined && 'cfg' in known ? known.cfg : ''
      // The table has only the names that ZooKeeper has too.
      if (known !== undefined) expect(bare(row.last), row.name).to.equal(key.startsWith('vivarium.') ? '' : key)
    }
  })

  it('have every option of adminServer, with its default', () => {
    const errors: string[] = []
    const resolved = new Map(Object.entries(resolveAdminServer(0, errors) ?? {}))
    expect(errors).to.deep.equal([])
    expect(admin.map(({ name }) => name).sort()).to.deep.equal([...resolved.keys()].sort())
    for (const { name, byDefault } of admin) {
      if (byDefault === 'required') continue
      expect(numberIn(byDefault) ?? bare(byDefault).replaceAll("'", ''), name).to.equal(
        typeof resolved.get(name) === 'number' ? resolved.get(name) : String(resolved.get(name)),
      )
    }
  })

  it("have ZooKeeper's names as a configuration file knows them", () => {
    const isKnown = (key: string): boolean => {
      const text = `dataDir=:memory:\nclientPort=0\n${key}=1\n`
      const errors = errorOf(() => {
        const { warnings } = readZooCfg(text, () => undefined, String)
        if (warnings.some(warning => warning.startsWith(`${key}: has no meaning`))) throw new Error(key)
      })
      return errors === undefined || errors.includes(key)
    }
    const keys = rows.map(({ last }) => bare(last)).filter(key => key !== '')
    expect(keys.length).to.be.above(25)
    for (const key of keys) expect(isKnown(key), key).to.equal(true)
    expect(() => isKnown('clientPrt')).to.throw('clientPrt')
  })
})

describe('the tables of docs/reference/options.md: clients and transports', () => {
  it('have the options of peer.client, and their defaults', () => {
    const { timeoutMs, codec, ...rest } = resolveClientOptions({})
    const actual = new Map<string, unknown>(
      Object.entries({ ...rest, codec: codec.name, timeout: timeoutMs, wait: `${rest.wait}` }),
    )
    const rows = optionsUnder('## `peer.client(options)`')
    expect(rows.map(({ name }) => name).sort()).to.deep.equal([...actual.keys()].sort())
    for (const { name, byDefault } of rows) {
      const value = numberIn(byDefault) ?? (bare(byDefault) || undefined)
      expect(actual.get(name), name).to.equal(value)
    }
  })

  it('have the options of tcp', () => {
    const rows = optionsUnder('## `tcp(options)`')
    const unknown = (name: string) =>
      errorOf(() => resolveTcpOptions({ [name]: 1 } as unknown as TcpOptions))?.includes('is not an option') ?? false
    const security = ['tls', 'secret', 'secretFile', 'requireEncryption', 'insecure']
    expect(rows.map(({ name }) => name)).to.deep.equal(['port', 'host', 'advertise', ...security])
    expect(rows.filter(({ name }) => unknown(name))).to.deep.equal([])
    expect(unknown('prot')).to.equal(true)
  })

  it('have the options of openEnsemble, and their defaults', () => {
    const { size, ...resolved } = resolveEnsembleOptions(3, {})
    expect(size).to.equal(3)
    const rows = rowsUnder('docs/guide/testing.md', '## Options').map(([name = '', byDefault = '']) => [
      bare(name),
      byDefault,
    ])
    expect(rows.map(([name]) => name).sort()).to.deep.equal(Object.keys(resolved).sort())
    for (const [name, byDefault] of rows) {
      const value = resolved[name as keyof typeof resolved]
      if (typeof value === 'number') expect(numberIn(byDefault!), name).to.equal(value)
    }
  })
})
