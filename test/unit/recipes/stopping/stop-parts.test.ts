/** The steps at which a stop calls the parts of its client. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import type { Client } from '../../../../lib/index.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { Mesh } from '../../../../lib/recipes/bus/mesh.ts'
import { Bus, lead } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { startIn } from '../../start/virtual-start.ts'

describe('the parts of a stop', () => {
  let ensemble: Ensemble
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
  })
  afterEach(() => ensemble.close())

  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  /** Closes the client. `last` is the end of the application's work, a second after the stop has begun. */
  async function stopWith(zk: Client<unknown>, last: () => unknown): Promise<void> {
    const { signal } = zk
    const working = lead(zk, '/leader', () => aborted(signal).then(() => sleep(1000).then(last)), { signal })
    await ensemble.advance(2000)
    await ensemble.run(Promise.all([zk.close(), working]))
    await zk.close()
  }

  async function stepsOf(zk: Client<unknown>): Promise<string[]> {
    const [steps, context] = [[] as string[], new AsyncLocalStorage<string>()]
    const { parts, onClosed } = internalsOf(zk)
    const note = (step: string) => async () => steps.push(`${step} in ${context.getStore()}`)
    context.run('its context', () => parts.add({ handover: () => note('handover'), afterWork: note('afterWork') }))
    parts.add({ beforeClose: () => steps.push('beforeClose') })
    const forget = parts.add({
      afterClose: () => {
        forget()
        steps.push('afterClose')
      },
    })
    onClosed(() => steps.push('session'))
    await stopWith(zk, () => steps.push('work'))
    return steps
  }

  it('take all steps in order under start()', async () => {
    expect(await stepsOf(await startIn(ensemble))).to.deep.equal([
      'handover in its context',
      'work',
      'afterWork in its context',
      'beforeClose',
      'session',
      'afterClose',
    ])
  })

  it('take only the steps around the end of the session with any other client', async () => {
    expect(await stepsOf(await ensemble.client(1))).to.deep.equal(['work', 'beforeClose', 'session', 'afterClose'])
  })

  it("leave its keys with the only instance of a service until the application's work has ended", async () => {
    const zk = await startIn(ensemble)
    const service = await (await Bus.open(zk, '/bus')).serve('rooms', () => undefined)
    await ensemble.advance(2000)
    const { signal } = service.leaseOf('a')!
    const aborts: boolean[] = []
    await stopWith(zk, () => aborts.push(signal.aborted))
    expect([...aborts, signal.aborted]).to.deep.equal([false, true])
  })

  it("keep the session open while a bus sends the last messages of the application's work", async () => {
    const [zk, steps] = [await startIn(ensemble), [] as string[]]
    await Bus.open(zk, '/bus')
    internalsOf(zk).parts.add({ beforeClose: () => steps.push('close') })
    const undo = replaceMethod(Mesh.prototype, 'flush', () => () => sleep(500).then(() => steps.push('sent')))
    await stopWith(zk, () => steps.push('work')).finally(undo)
    expect(steps.slice(0, 3)).to.deep.equal(['work', 'sent', 'close'])
  })

  it("move the keys of a service to another instance while the application's work still runs", async () => {
    const serve = async (zk: Client<unknown>) => (await Bus.open(zk, '/bus')).serve('rooms', () => undefined)
    const zk = await startIn(ensemble)
    await serve(zk)
    const other = await serve(await startIn(ensemble))
    const missing = () => [...'abcdefghijklmnop'].filter(key => other.leaseOf(key) === undefined)
    await ensemble.advance(2000)
    let left = missing()
    expect(left).to.not.deep.equal([])
    await stopWith(zk, () => {
      left = missing()
    })
    expect(left).to.deep.equal([])
  })
})
