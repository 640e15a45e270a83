/** C28 in a reload of a single instance by PM2, whose data come only when the former process has stopped. */
import { expect } from 'chai'
import type { ClientInternals, LoadingMirror } from '../../../lib/client/session/client-internals.ts'
import { StartedFirstLoad } from '../../../lib/start/first-load.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { settled } from '../../support/virtual-clock.ts'

describe('the first load in a takeover', () => {
  it('waits for the data, unless the call has a timeout', async () => {
    const internals = { clock: steadyClock, warn: () => undefined } as unknown as ClientInternals
    const firstLoad = new StartedFirstLoad(internals, undefined, new AbortController().signal, () => false)
    let load = (): void => undefined
    const mirror = { path: '/a', state: 'loading', ready: new Promise<void>(resolve => (load = resolve)) }
    let hasOpened = false
    const opened = firstLoad.wait(mirror as LoadingMirror, {}).then(() => (hasOpened = true))
    await firstLoad.wait(mirror as LoadingMirror, { deadline: steadyClock.now() + 3_600_000 })
    await settled()
    expect(hasOpened).to.equal(false)
    load()
    await opened
  })
})
