import { expect } from 'chai'
import { BadArguments, parseArguments } from '../../../benchmarks/arguments.ts'

const known = ['writes', 'reads']
const refusal = (...args: string[]): string => {
  try {
    parseArguments(args, known)
  } catch (error) {
    expect(error).to.be.instanceOf(BadArguments)
    return (error as Error).message
  }
  throw new Error(`${args.join(' ')} was taken`)
}

describe('arguments of the benchmarks', () => {
  it('have defaults', () => {
    expect(parseArguments([], known)).to.include({ seconds: 1.5, rounds: 7, full: false, inFlight: undefined })
  })

  it('take names, numbers and a list of calls in flight', () => {
    const given = parseArguments(['reads', '--in-flight', '1,64', '--seconds', '0.5', '--full'], known)
    expect(given).to.deep.include({ names: ['reads'], inFlight: [1, 64], seconds: 0.5, full: true })
  })

  it('make a quick run short and without peers, unless they say otherwise', () => {
    const quick = { names: ['everyday', 'transports'], alone: true, seconds: 1, rounds: 1 }
    expect(parseArguments(['--quick'], known)).to.deep.include(quick)
    expect(parseArguments(['reads', '--rounds', '2', '--quick'], known)).to.deep.include({
      names: ['reads'],
      rounds: 2,
    })
    expect(refusal('--quick', '--full')).to.equal('Give only one of --quick and --full')
  })

  it('name the questions when one is unknown', () => {
    expect(refusal('write')).to.equal('There is no question write. The questions are: writes, reads')
    expect(refusal('--rows', 'read,reed')).to.match(/^There is no row reed. The rows are: .*read-busy/)
  })

  it('name the range when a value is not a number, or out of range', () => {
    expect(refusal('--seconds', 'ten')).to.equal('--seconds "ten": give a number from 0.1 to 3,600')
    expect(refusal('--seconds', '')).to.include('give a number')
    expect(refusal('--rounds', '0')).to.include('a whole number from 1 to 100')
    expect(refusal('--rounds', '1.5')).to.include('a whole number')
    expect(refusal('--nodes', '1e99')).to.include('from 1000 to 10,000,000')
    expect(refusal('--in-flight', '1,,8')).to.include('several with commas')
  })

  it('name an unknown option, and a folder without the program', () => {
    expect(refusal('--round', '3')).to.equal("Unknown option '--round'")
    expect(refusal('--former', '/nowhere')).to.include('--former /nowhere: there is no ')
    expect(refusal('--etcd', '/nowhere')).to.equal('--etcd /nowhere: there is no /nowhere/etcd')
  })
})
