/** A change of settings while a member of a fixed list is away. */
import { expect } from 'chai'
import * as z from 'zod'
import { checkChange } from '../../../../lib/client/calls/change-check.ts'
import { SettingsDraft } from '../../../../lib/client/settings/change/settings-draft.ts'
import { StoppedMembers } from '../../../../lib/host/consumers/stopped-members.ts'
import { raw, type Settings, settings } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { loggerWith } from '../../../support/peers/loggers.ts'
import { refused } from '../../../support/refusal.ts'

const defaults = { retries: 2, other: 0 }
const SESSION_MS = 30_000

describe('W24: a change while a member is away', () => {
  let ensemble: Ensemble
  let config: Settings<typeof defaults>
  let warnings: string[]
  let undo: (() => void) | undefined
  /** Two followers, so that the leader is a third member. */
  let [home, away] = [0, 0]
  const client = (id: number, service = 'orders') => ensemble.client(id, { service, sessionTimeoutMs: SESSION_MS })
  const msOf = async (call: () => Promise<unknown>) => {
    const began = ensemble.clock.now()
    await ensemble.run(call())
    return ensemble.clock.now() - began
  }
  const aroundWrite = (act: (write: () => Promise<void>) => Promise<unknown>) => {
    undo = replaceMethod(SettingsDraft.prototype, 'write', write => {
      return async function (this: SettingsDraft) {
        undo!()
        await act(() => write.call(this))
      }
    })
  }

  beforeEach(async () => {
    warnings = []
    const logger = () => loggerWith({ warn: message => void (message.includes('member') && warnings.push(message)) })
    ensemble = await openEnsemble(3, { seed: 1, logger })
    ;[home, away] = [1, 2, 3].filter(id => id !== ensemble.leader()) as [number, number]
    config = await settings(await client(home), '/config', { defaults })
    await settings(await client(away), '/config', { defaults })
    await ensemble.advance(500)
  })
  afterEach(() => {
    undo?.()
    undo = undefined
    return ensemble.close()
  })
  const leftOut = () => warnings.filter(line => line.includes('is left out'))

  it('neither awaits nor names a member that has stopped', async () => {
    await ensemble.peers.get(away)!.close()
    expect(await msOf(() => config.change({ retries: 3 }))).to.be.below(50)
    await ensemble.advance(3_600_000)
    expect(await msOf(() => config.reset('retries'))).to.be.below(50)
    expect(leftOut()).to.deep.equal([])
  })

  const faults = {
    'has crashed': () => ensemble.kill(away),
    'is frozen': () => ensemble.pause(away),
    'is cut off': () => ensemble.partition([[home, ensemble.leader()!]]),
    'has stopped, returned and crashed': async () => {
      await ensemble.peers.get(away)!.close()
      await ensemble.restart(away)
      await client(away)
      ensemble.kill(away)
    },
  }
  for (const [name, fault] of Object.entries(faults))
    it(`awaits a member that ${name} until its session ends, and then names it in the log`, async () => {
      await fault()
      expect((await refused(config.change({ retries: 3 }), 'NOT_CHECKED')).message).to.include(`member ${away}`)
      await ensemble.advance(SESSION_MS + 5000)
      expect(await msOf(() => config.change({ retries: 3 }))).to.be.below(50)
      expect(leftOut()).to.have.length(1)
      expect(leftOut()[0]).to.match(new RegExp(`member ${away}.* may still use the old values`))
    })

  it('goes on when the session of a frozen member ends during the check', async () => {
    ensemble.pause(away)
    await ensemble.advance(SESSION_MS - 4000)
    await config.change({ retries: 3 }, { timeout: 20_000 })
    expect(leftOut()).to.have.length(1)
  })

  it('skips a frozen instance on request, and names it', async () => {
    const there = await settings(await client(ensemble.leader()!), '/config', { defaults })
    ensemble.pause(away)
    const options = { skipUnanswered: true }
    expect((await refused(config.change({ retries: 'x' } as never, options), 'INVALID_DATA')).outcome).to.equal(
      'not-applied',
    )
    await refused(config.change({ retrys: 3 }, options), 'BAD_ARGUMENTS')
    for (const [call, retries] of [
      [() => config.change({ retries: 3 }, options), 3],
      [() => config.reset('retries', options), 2],
    ] as const) {
      const unconfirmed = async () => {
        const { message } = await refused(call(), 'NOT_CONFIRMED')
        expect(message).to.match(new RegExp(`was written.*member ${away}\\) did not answer`))
      }
      expect(await msOf(unconfirmed)).to.be.below(2400)
      expect(there.value.retries).to.equal(retries)
      await ensemble.advance(3000)
    }
    await refused(config.change({ retries: 3 }, { skipUnanswered: 'yes' as never }), 'BAD_ARGUMENTS')
  })

  it('applies a change one second after the call, if it skips a frozen member', async () => {
    ensemble.pause(away)
    const began = ensemble.clock.now()
    let appliedMs = Number.NaN
    config.select(({ retries }) => retries).subscribe(() => (appliedMs = ensemble.clock.now() - began))
    await refused(config.change({ retries: 3 }, { skipUnanswered: true }), 'NOT_CONFIRMED')
    expect(appliedMs).to.be.within(1000, 1100)
  })

  it('skips no instance if none has answered', async () => {
    const zk = await ensemble.client(home, { codec: raw })
    ensemble.pause(away)
    const znodes = [{ path: '/theirs', data: Buffer.from('1'), fields: [''] }]
    const options = { timeoutMs: 1000, signal: new AbortController().signal, skipUnanswered: true }
    const { unanswered } = await ensemble.run(checkChange(zk, '/theirs', znodes, options))
    expect(unanswered.join()).to.include(`member ${away}`)
  })

  it('names a member whose stop one member has seen, if another has lost a later link to it', async () => {
    await ensemble.peers.get(away)!.close()
    let first: StoppedMembers | undefined
    undo = replaceMethod(StoppedMembers.prototype, 'report', report => {
      return function (this: StoppedMembers) {
        first ??= this
        return { ...report.call(this), unlinked: [{ id: away, hasStopped: this === first }] }
      }
    })
    await config.change({ retries: 3 })
    expect(leftOut()).to.have.length(1)
  })

  it('is confirmed although the only instance that uses the key stops after the check', async () => {
    const only = await client(away)
    await settings(only, '/config', { defaults: { own: 0 } })
    aroundWrite(write => only.close().then(write))
    await config.change({ own: 1 })
  })

  it('is not confirmed by an instance that starts after the check and refuses, even if that then stops', async () => {
    const late = await client(ensemble.leader()!, 'late')
    const frozen = await ensemble.client(away)
    aroundWrite(async write => {
      const own = await settings(late, '/config', { schema: z.object({ retries: z.number().max(2).default(1) }) })
      await frozen.sync()
      await write()
      // The confirmation goes on until the third member answers.
      ensemble.pause(away)
      ensemble.clock.schedule(2000, () => void own.close())
      ensemble.clock.schedule(3000, () => ensemble.resume(away))
    })
    expect((await refused(config.change({ retries: 3 }), 'NOT_CONFIRMED')).message).to.match(
      /late at .* refuses retries/,
    )
  })

  it('gives equal refusals in one line', async () => {
    const names = `orders at member ${home}, member ${away}`
    const why = 'refuses retries: must be a number, and is a list'
    const message = async () => (await refused(config.change({ retries: [] } as never), 'INVALID_DATA')).message
    expect(await message()).to.include(`: ${names} ${why}`)
    await settings(await client(away, 'gateway'), '/config', { defaults })
    await settings(await client(away, 'mail'), '/config', { defaults })
    const others = `gateway at member ${away} and mail at member ${away}`
    expect(await message()).to.include(`/config: ${names}, ${others} ${why.replace('refuses', 'refuse')}`)
  })
})
