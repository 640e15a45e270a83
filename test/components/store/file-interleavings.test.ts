/** Freezes a call of the store at `file://` before each of its file operations, while other processes go on. */
import { AsyncLocalStorage } from 'node:async_hooks'
import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { expect } from 'chai'
import { FileStore } from '../../../lib/store/file/file-store.js'
import { testFolder } from '../../support/temporary-folders.js'

const OPERATIONS = ['open', 'link', 'mkdir', 'readdir', 'readFile', 'rename', 'rm', 'rmdir'] as const
const signal = new AbortController().signal
const gates = new AsyncLocalStorage<() => Promise<void> | undefined>()

/** Starts the work, and resolves when it is frozen before operation number `step`, or has ended. */
async function freeze<T>(step: number, work: () => Promise<T>) {
  let [thaw, frozen] = [() => {}, (_: boolean) => {}]
  const thawed = new Promise<void>(resolve => (thaw = resolve))
  const reached = new Promise<boolean>(resolve => (frozen = resolve))
  const gate = () => {
    if (step-- > 0) return undefined
    frozen(true)
    return thawed
  }
  const result = gates.run(gate, work)
  const isFrozen = await Promise.race([reached, result.then(() => false)])
  return { isFrozen, finish: () => Promise.resolve(thaw()).then(() => result) }
}

describe('the store at file://, with a frozen process', function () {
  this.timeout(60_000)
  const original = { ...fs }
  before(() => {
    for (const name of OPERATIONS)
      Reflect.set(fs, name, async (...args: unknown[]) => {
        await gates.getStore()?.()
        return Reflect.apply(original[name], fs, args)
      })
    syncBuiltinESMExports()
  })
  after(() => {
    for (const name of OPERATIONS) Reflect.set(fs, name, original[name])
    syncBuiltinESMExports()
    gates.disable()
  })

  let folder: string
  /** Each call is made by a new process. */
  const write = (text: string, expected?: string) =>
    new FileStore(folder).write('a', Buffer.from(text), expected, signal)
  const read = () => new FileStore(folder).read('a', signal)
  const text = async () => (await read())?.data.toString()
  const remove = () => new FileStore(folder).delete('a', signal)
  const replace = async (next: string) => expect(await write(next, (await read())?.version)).to.be.a('string')

  function atEachStep(title: string, run: (step: number) => Promise<boolean>): void {
    it(title, async () => {
      let step = 0
      do folder = testFolder()
      while (await run(step++))
      expect(step).to.be.above(2)
    })
  }

  for (const first of [undefined, 'first']) {
    const kind = first === undefined ? 'creates' : 'replaces'

    atEachStep(`lets one of two win if the frozen one ${kind}, however many writes follow`, async step => {
      const expected = first && (await write(first))
      const frozen = await freeze(step, () => write('frozen', expected))
      const hasOtherWon = (await write('other', expected)) !== undefined
      expect(await text()).to.equal(hasOtherWon ? 'other' : 'frozen')
      for (const next of ['third', 'fourth']) await replace(next)
      expect((await frozen.finish()) !== undefined, `step ${step}`).to.equal(!hasOtherWon)
      expect(await text()).to.equal('fourth')
      return frozen.isFrozen
    })

    atEachStep(`keeps an object that was deleted and created again if the frozen one ${kind}`, async step => {
      const expected = first && (await write(first))
      const frozen = await freeze(step, () => write('frozen', expected))
      const hasTakenEffect = (await text()) === 'frozen'
      await remove()
      await replace('again')
      expect((await frozen.finish()) !== undefined, `step ${step}`).to.equal(hasTakenEffect)
      expect(await text()).to.equal('again')
      return frozen.isFrozen
    })

    atEachStep(`removes the files of a process that is killed as it ${kind}`, async step => {
      const expected = first && (await write(first))
      const { isFrozen } = await freeze(step, () => write('killed', expected))
      await replace('next')
      const entries = await fs.readdir(folder, { recursive: true })
      expect(entries.map(entry => entry.replace(/[\\/]\d+$/, '/N')).sort()).to.eql([
        'a.object',
        'a.object/N',
        'vivarium.tmp',
      ])
      return isFrozen
    })
  }

  atEachStep('gives a frozen reader a value that the object had meanwhile', async step => {
    await write('first')
    const frozen = await freeze(step, text)
    for (const next of ['second', 'third']) await replace(next)
    expect(await frozen.finish()).to.be.oneOf(['first', 'third'])
    return frozen.isFrozen
  })
})
