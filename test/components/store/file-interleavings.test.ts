/** Freezes a call of the store at `file://` before each of its file operations, while other processes go on. */
import { AsyncLocalStorage } from 'node:async_hooks'
import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { expect } from 'chai'
import { FileStore } from '../../../lib/store/file/file-store.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const OPERATIONS = ['open', 'link', 'mkdir', 'readdir', 'readFile', 'rename', 'rm', 'rmdir', 'unlink'] as const
const signal = new AbortController().signal
const gates = new AsyncLocalStorage<() => Promise<void> | undefined>()
/** Keeps a call that is never thawed, or the garbage collector would close its files. */
const thaws: (() => void)[] = []

/** Starts the work, and resolves when it is frozen before operation number `step`, or has ended. */
async function freeze<T>(step: number, work: () => Promise<T>) {
  let [thaw, frozen] = [() => {}, (_: boolean) => {}]
  const thawed = new Promise<void>(resolve => (thaw = resolve))
  thaws.push(thaw)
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

  /** A process that has replaced the object twice, so that its next write takes the short way. */
  async function steadyWriter() {
    const store = new FileStore(folder)
    let version = await write('first')
    const next = async (text: string) => (version = await store.write('a', Buffer.from(text), version, signal))
    for (const text of ['second', 'third']) await next(text)
    await store.close()
    return { store, next, version }
  }

  atEachStep('lets one of two win if the frozen one has written last, however many writes follow', async step => {
    const { next, version } = await steadyWriter()
    const frozen = await freeze(step, () => next('frozen'))
    const hasOtherWon = (await write('other', version)) !== undefined
    expect(await text()).to.equal(hasOtherWon ? 'other' : 'frozen')
    for (const later of ['fourth', 'fifth']) await replace(later)
    expect((await frozen.finish()) !== undefined, `step ${step}`).to.equal(!hasOtherWon)
    expect(await text()).to.equal('fifth')
    return frozen.isFrozen
  })

  atEachStep('gives a frozen writer no number that a steady one has freed', async step => {
    const { store, next, version } = await steadyWriter()
    const frozen = await freeze(step, () => write('frozen', version))
    const hasOtherWon = (await next('other')) !== undefined
    if (hasOtherWon) for (const later of ['fourth', 'fifth']) await next(later)
    await store.close()
    expect((await frozen.finish()) !== undefined, `step ${step}`).to.equal(!hasOtherWon)
    expect(await text()).to.equal(hasOtherWon ? 'fifth' : 'frozen')
    return frozen.isFrozen
  })

  it('refuses the last writer after the writes of another process', async () => {
    folder = testFolder()
    const { next } = await steadyWriter()
    for (const later of ['fourth', 'fifth']) await replace(later)
    expect([await next('stale'), await text()]).to.eql([undefined, 'fifth'])
  })

  it('makes few calls for a write in a row, and leaves one file', async () => {
    folder = testFolder()
    const { store, next } = await steadyWriter()
    let calls = 0
    await gates.run(
      () => void calls++,
      () => next('counted').then(() => store.close()),
    )
    expect(calls).to.be.at.most(7)
    expect(await fs.readdir(`${folder}/a.object`)).to.have.length(1)
  })

  atEachStep('gives a frozen reader a value that the object had meanwhile', async step => {
    await write('first')
    const frozen = await freeze(step, text)
    for (const next of ['second', 'third']) await replace(next)
    expect(await frozen.finish()).to.be.oneOf(['first', 'third'])
    return frozen.isFrozen
  })
})
