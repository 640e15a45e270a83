/** The arguments of the benchmarks' command line, checked. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { ROWS as MEASURED_ROWS } from './questions/everyday/measurements.ts'
import { REST_ROW } from './questions/everyday/resident.ts'

export interface BenchArguments {
  /** The questions to run. Empty: the default ones. */
  readonly names: readonly string[]
  readonly seconds: number
  readonly rounds: number
  /** In seconds. */
  readonly settle: number
  readonly inFlight: readonly number[] | undefined
  readonly rows: readonly string[] | undefined
  readonly nodes: number
  readonly full: boolean
  readonly alone: boolean
  readonly out: string
  readonly zookeeper: string | undefined
  readonly etcd: string | undefined
  readonly former: string | undefined
}

/** Thrown for arguments that cannot be used. The message says what to do. */
export class BadArguments extends Error {}

interface Bounds {
  readonly from: number
  readonly to: number
  readonly whole: boolean
}

const ROWS = [...MEASURED_ROWS, REST_ROW]
const DEFAULTS = { seconds: '1.5', rounds: '7', settle: '90', nodes: '1000000' } as const
/** For `--quick`. These questions need only Node.js. */
const QUICK = { names: ['everyday', 'transports'], args: ['--alone', '--seconds=1', '--rounds=1', '--settle=8'] }
const BOUNDS: Readonly<Record<keyof typeof DEFAULTS | 'in-flight', Bounds>> = {
  seconds: { from: 0.1, to: 3600, whole: false },
  rounds: { from: 1, to: 100, whole: true },
  settle: { from: 0, to: 3600, whole: false },
  nodes: { from: 1000, to: 10_000_000, whole: true },
  'in-flight': { from: 1, to: 10_000, whole: true },
}

/**
 * @param known the names of all questions
 * @example parseArguments(['writes', '--in-flight', '1,64'], ['writes', 'reads']).inFlight // [1, 64]
 * @throws BadArguments
 */
export function parseArguments(args: readonly string[], known: readonly string[]): BenchArguments {
  const { quick } = parsed(args).values
  const { values, positionals } = parsed(quick ? [...QUICK.args, ...args] : args)
  if (quick && values.full) throw new BadArguments('Give only one of --quick and --full')
  const unknown = positionals.filter(name => !known.includes(name))
  if (unknown.length > 0) {
    throw new BadArguments(`There is no question ${unknown.join(', ')}. The questions are: ${known.join(', ')}`)
  }
  const rows = values.rows?.split(',')
  const unknownRow = rows?.find(row => !ROWS.includes(row))
  if (unknownRow !== undefined)
    throw new BadArguments(`There is no row ${unknownRow}. The rows are: ${ROWS.join(', ')}`)
  const { full, alone, out, zookeeper, etcd, former } = values
  requireFile('zookeeper', zookeeper, 'lib')
  requireFile('etcd', etcd, 'etcd')
  requireFile('former', former, 'dist/lib/index.js')
  return {
    names: quick && positionals.length === 0 ? QUICK.names : positionals,
    seconds: numberIn('seconds', values.seconds),
    rounds: numberIn('rounds', values.rounds),
    settle: numberIn('settle', values.settle),
    inFlight: values['in-flight']?.split(',').map(each => numberIn('in-flight', each)),
    rows,
    nodes: numberIn('nodes', values.nodes),
    full,
    alone,
    out,
    zookeeper,
    etcd,
    former,
  }
}

function parsed(args: readonly string[]) {
  const text = (name: keyof typeof DEFAULTS) => ({ type: 'string', default: DEFAULTS[name] }) as const
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        seconds: text('seconds'),
        rounds: text('rounds'),
        settle: text('settle'),
        nodes: text('nodes'),
        'in-flight': { type: 'string' },
        rows: { type: 'string' },
        full: { type: 'boolean', default: false },
        quick: { type: 'boolean', default: false },
        alone: { type: 'boolean', default: false },
        out: { type: 'string', default: 'bench-report' },
        zookeeper: { type: 'string' },
        etcd: { type: 'string' },
        former: { type: 'string' },
      },
    })
  } catch (error) {
    // The second sentence is about arguments that begin with a dash.
    throw new BadArguments((error as Error).message.split('. ')[0])
  }
}

function numberIn(name: keyof typeof BOUNDS, text: string): number {
  const { from, to, whole } = BOUNDS[name]
  const value = text.trim() === '' ? Number.NaN : Number(text)
  if (value >= from && value <= to && (!whole || Number.isInteger(value))) return value
  const kind = whole ? 'a whole number' : 'a number'
  const list = name === 'in-flight' ? ', or several with commas between them' : ''
  const range = `from ${from} to ${to.toLocaleString('en')}`
  throw new BadArguments(`--${name} ${JSON.stringify(text)}: give ${kind} ${range}${list}`)
}

function requireFile(option: string, folder: string | undefined, content: string): void {
  if (folder === undefined || existsSync(join(folder, content))) return
  throw new BadArguments(`--${option} ${folder}: there is no ${join(folder, content)}`)
}
