import { expect } from 'chai'
import type { Link } from '../../../../lib/recipes/bus/link.ts'
import { Route, type Routed } from '../../../../lib/recipes/bus/route.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

function fakeLink() {
  const pings: (() => void)[] = []
  const link = { send() {}, roundTrip: () => new Promise<void>(resolve => pings.push(resolve)) } as unknown as Link
  return { link, answerPing: async () => pings.shift()!() }
}

describe('a route of the bus', () => {
  it('changes links only after a ping that was sent behind its last request', async () => {
    const owners = [fakeLink(), fakeLink(), fakeLink()] as const
    let owner = owners[0]
    const route = new Route('orders', new VirtualClock(), () => owner)
    const requestTo = (number: 0 | 1 | 2) => {
      const request: Routed = { number, frame: new Uint8Array(), rootBeganAt: undefined, link: undefined }
      owner = owners[number]
      route.add(request)
      return request
    }
    requestTo(0)
    const second = requestTo(1)
    await owners[0].answerPing()
    expect(second.link).to.equal(owners[1].link)

    const third = requestTo(2)
    expect(third.link).to.equal(undefined)
    await owners[1].answerPing()
    expect(third.link).to.equal(owners[2].link)
  })
})
