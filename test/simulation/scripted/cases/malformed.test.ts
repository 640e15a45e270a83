/** Election messages that arrive truncated or garbled, at the depth of hosts and codec. */
import { Dialer } from '../../../../lib/host/links/dialer.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { HostScript } from '../host-script.ts'
import { type Bug, plays } from '../played.ts'

const TIMES = 3

const notAgain: Bug = {
  name: 'a link that was given up over a malformed message is not made again',
  rows: ['L1'],
  apply: () =>
    replaceMethod(Dialer.prototype, 'linkEnded', () => {
      return function (this: Dialer) {
        this.stop()
        this.dialLater = () => {}
      }
    }),
}

describe('a word of an election', () => {
  for (const [how, what] of [
    ['cut', 'whose end is missing'],
    ['flipped', 'whose length is wrong'],
  ] as const)
    plays(
      `ZOOKEEPER-3769, ZOOKEEPER-4787: a message ${what} closes only its link, and the election continues (E8)`,
      async () => {
        const script = await HostScript.begin()
        const { leader } = script
        const [one, two] = script.others
        let damaged = 0
        let lost = 0
        script.listen((peer, input, effects) => {
          if (peer === two!.id && input.kind === 'unlinked' && input.peer === one!.id) lost += 1
          const votes = effects.some(
            each => each.kind === 'send' && each.message.kind === 'notification' && each.message.role === 'looking',
          )
          // The next frame on this link is the vote.
          if (peer !== one!.id || !votes || damaged > lost || damaged === TIMES) return
          if (script.ensemble.network.damage(one!.id, two!.id, how)) damaged += 1
        })
        leader.crash(false)
        await script.soon('L1', 'each message has cost a link', () => damaged === TIMES && lost >= TIMES)
        script.demand('E8', 'its receiver runs', two!.opened!.status.state !== 'closed' && two!.host !== undefined)
        await script.soon('L1', 'one of the two leads', () => [one!, two!].every(each => each.opened!.status.serving))
        await script.of(leader.start())
        await script.serving()
        await script.end()
      },
      notAgain,
    )
})
