import { expect } from 'chai'
import type { RunningProgram } from '../../support/running-program.ts'
import { followPage, stop } from '../page-commands.ts'

const COUNT = /^count: (\d+)$/

const countsOf = ({ lines }: RunningProgram) => lines.flatMap(line => COUNT.exec(line)?.[1] ?? []).map(Number)

async function countsPast(count: number, program: RunningProgram): Promise<void> {
  while (!countsOf(program).some(each => each > count)) await program.line(COUNT, program.lines.length)
  expect(countsOf(program)).to.deep.equal(countsOf(program).sort((one, other) => one - other))
}

/** Returns the last count that the program has seen. */
async function kill(program: RunningProgram): Promise<number> {
  await program.kill()
  return countsOf(program).at(-1)!
}

describe('the counter of README.md', function () {
  this.timeout(60_000)
  const { run } = followPage('README.md', [])

  it('goes on in one of two processes when the leader is killed, and outlasts a kill of both', async () => {
    const first = run('counter')[0]!
    await countsPast(0, first)
    const second = run('counter')[0]!
    await countsPast(0, second)
    expect(countsOf(second)).to.not.include(0)
    await countsPast(countsOf(second)[0]! + 1, second)

    await countsPast((await kill(first)) + 1, second)
    // A stream may show the one write that is not yet stored.
    const last = (await kill(second)) - 1
    const third = run('counter')[0]!
    const [, restored] = await third.line(COUNT)
    expect(Number(restored)).to.be.at.least(last)
    await countsPast(last + 1, third)
    await stop(third, 'SIGINT')
  })
})

describe('the counter of docs/guide/transports.md', function () {
  this.timeout(60_000)
  const { run } = followPage('docs/guide/transports.md', [2880, 2881, 2882, 2883])

  it('goes on in two of three peers when one is killed, and outlasts a kill of all', async () => {
    const peers = run('peers')
    await Promise.all(peers.map(peer => countsPast(0, peer)))
    await countsPast((await kill(peers.pop()!)) + 3, peers[0]!)

    const last = Math.max(...(await Promise.all(peers.map(kill))))
    const [, restored] = await run('peers')[0]!.line(COUNT)
    expect(Number(restored)).to.be.at.least(last)
  })
})
