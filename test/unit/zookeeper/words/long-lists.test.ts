import { expect } from 'chai'
import type { ServerLists } from '../../../../lib/host/status/server-facts.ts'
import { AdminServer } from '../../../../lib/zookeeper/words/admin-server.ts'
import { answerWord } from '../../../../lib/zookeeper/words/four-letter-words.ts'
import { isTooLong, type ServerView, TOO_LONG } from '../../../../lib/zookeeper/words/server-view.ts'

const MIB = 1024 * 1024

/** An endless list. Code that does not stop at the limit never returns. */
const endless: Iterable<string> = {
  *[Symbol.iterator]() {
    const path = `/${'x'.repeat(MIB)}`
    for (;;) yield path
  },
}

describe('a list of what all sessions have that would be too long', () => {
  const all = [['0100000000000001', endless]] as const
  const lists = { watched: () => all, ephemerals: () => all } as unknown as ServerLists
  const view = { lists, traffic: { received: 0 }, report: () => ({ mode: 'leader' }) } as unknown as ServerView

  it('is not built for a four-letter word', async () => {
    for (const word of ['wchc', 'wchp', 'dump'])
      expect(await answerWord(Buffer.from(word), ['*'], { view }), word).to.equal(`${TOO_LONG}\n`)
  })

  it('is not built for a command of the AdminServer', async () => {
    const options = { host: '127.0.0.1', port: 0, path: '/commands', idleTimeoutMs: 5000 }
    const server = new AdminServer({ options, view: () => view, snapshots: undefined, warn: () => {} })
    await server.open()
    try {
      for (const command of ['watches', 'wchp', 'dump']) {
        const answer = await fetch(`http://127.0.0.1:${server.address?.port}/commands/${command}`)
        expect(((await answer.json()) as { error: string }).error, command).to.equal(TOO_LONG)
      }
    } finally {
      await server.close()
    }
  })

  it('is measured by its sessions and paths', () => {
    const few = { watched: () => [['0100000000000001', new Set(['/abcde', '/abcd'])]] } as unknown as ServerLists
    expect([isTooLong('wchc', few, 3 * 24 + 10), isTooLong('wchc', few, 3 * 24 + 11)]).to.deep.equal([true, false])
    expect(isTooLong('srvr', few, 0)).to.equal(false)
  })
})
