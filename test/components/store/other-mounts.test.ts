/** The end of a process whose lock is on another mount, or has been deleted. */
import { createHook } from 'node:async_hooks'
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { expect } from 'chai'
import { FolderProcesses } from '../../../lib/store/file/default-store.ts'
import { FileProcesses, PROCESSES } from '../../../lib/store/file/file-processes.ts'
import { SILENT_MS } from '../../../lib/store/file/life-signs.ts'
import { placeOf } from '../../../lib/store/file/process-place.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const ID = '042-0123456789abcdef'
const UUID = '7d1f3c52-9a4e-4b0d-8c6f-2e5a1b9d0c47'

describe('a process whose lock cannot be seen', function () {
  this.timeout(20_000)
  let store: string
  let now: number
  let runsHere: boolean
  let processes: FileProcesses
  let folder: FolderProcesses
  const inLock = (...names: string[]) => join(store, PROCESSES, ID, ...names)
  const answer = () => rmSync(inLock('asked'))
  beforeEach(() => {
    ;[store, now, runsHere] = [testFolder(), 0, false]
    processes = new FileProcesses(join(store, PROCESSES), { now: () => now })
    folder = new FolderProcesses(store, { isOnThisHost: async () => runsHere }, () => now)
  })

  /** A lock that looks free. */
  function lockAt(place: string, inode?: number): void {
    mkdirSync(inLock('lock'), { recursive: true })
    writeFileSync(inLock('lock/held'), '')
    writeFileSync(
      inLock('inode'),
      `${inode ?? statSync(inLock('lock/held'), { bigint: true }).ino} ${UUID} ${place}`.trim(),
    )
  }

  it('runs while it answers, and has ended after a silence', async () => {
    lockAt('other other')
    for (let round = 0; round < 3; round++, now += SILENT_MS) {
      expect(await processes.stateOf(ID)).to.equal('running')
      answer()
    }
    await processes.stateOf(ID)
    now += SILENT_MS - 1
    expect(await processes.stateOf(ID)).to.equal('running')
    now += 1
    expect(await processes.stateOf(ID)).to.equal('ended')
  })

  it('has answered if the question is that of another process', async () => {
    lockAt('other other')
    await processes.stateOf(ID)
    writeFileSync(inLock('next'), '')
    answer()
    renameSync(inLock('next'), inLock('asked'))
    now += SILENT_MS
    expect(await processes.stateOf(ID)).to.equal('running')
  })

  it('fails the test of the locks, which writes no end', async () => {
    lockAt('other other')
    expect([await processes.looksFree(ID), await processes.stateOf(ID)]).to.deep.equal([true, 'running'])
  })

  it('has ended at once if the locks are shared, as in the next container, or if it names no place', async () => {
    for (const place of [`${(await placeOf(store)).locks} other`, '']) {
      rmSync(join(store, PROCESSES), { recursive: true, force: true })
      lockAt(place)
      expect(await processes.stateOf(ID)).to.equal('ended')
    }
  })

  it('names its place, and answers', async () => {
    const owner = new FileProcesses(join(store, PROCESSES), { place: async () => ({ locks: 'mount', network: 'net' }) })
    await owner.hold(ID)
    try {
      expect(readFileSync(inLock('inode'), 'utf8')).to.match(/^\d+ [\da-f-]{36} mount net$/)
      for (let round = 0; round < 2; round++) {
        await processes.signOf(ID)
        await until('it has answered', () => !existsSync(inLock('asked')))
      }
      expect(await processes.signOf(ID)).to.equal('answered')
    } finally {
      await owner.close()
    }
  })

  it('looks for a mark of its own end once after a stall, and at no other time', async () => {
    await processes.hold(ID)
    try {
      now += SILENT_MS
      expect(processes.ownEnd.isFound()).to.equal(false)
      await new FileProcesses(join(store, PROCESSES)).end(ID)
      now += SILENT_MS / 2
      expect(processes.ownEnd.isFound()).to.equal(false)
      // A question may be a second older than the stall. The timer of the answers finds the mark without a lease.
      now += SILENT_MS - 1000
      await processes.ownEnd.found
      expect(processes.ownEnd.isFound()).to.equal(true)
    } finally {
      await processes.close()
    }
  })

  describe('and another that takes it for ended', () => {
    let owner: FileProcesses
    const place = async () => ({ locks: 'other', network: 'other' })
    async function begin(): Promise<void> {
      const mount = join(testFolder(), 'mount')
      symlinkSync(testFolder(), mount)
      owner = new FileProcesses(join(mount, PROCESSES), { place, now: () => now })
      await owner.hold(ID)
      // From here on, its mount shows the store's files, whose lock is free.
      lockAt('other other')
      rmSync(mount)
      symlinkSync(store, mount)
      await processes.stateOf(ID)
    }
    beforeEach(begin)
    afterEach(() => owner.close())

    async function neverBothGoOn(stateOf: () => Promise<string>, prepare?: () => Promise<unknown>): Promise<void> {
      const results = new Set<string>()
      for (let step = 0, isLate = false; !isLate; step++) {
        await owner.close()
        rmSync(join(store, PROCESSES), { recursive: true })
        await begin()
        await prepare?.()
        now += SILENT_MS
        let [left, woke]: [number, boolean?] = [step]
        const hook = createHook({
          init(_, type) {
            if (type === 'FSREQPROMISE' && left-- === 0) woke = owner.ownEnd.isFound()
          },
        }).enable()
        const state = await stateOf().finally(() => hook.disable())
        isLate = woke === undefined
        results.add(`${state}, ${(woke ?? owner.ownEnd.isFound()) ? 'gives up' : 'goes on'}`)
      }
      expect([...results])
        .to.include.members(['running, goes on', 'ended, gives up'])
        .and.not.include('ended, goes on')
    }

    it('never both go on, wherever in that decision it wakes', () => neverBothGoOn(() => processes.stateOf(ID)))

    it('never both go on in the default folder, if the mounts show other inodes', () =>
      neverBothGoOn(
        () => folder.stateOf(ID),
        () => {
          lockAt('other other', 1)
          return folder.stateOf(ID)
        },
      ))

    it('is never silent while it asks for its leases in a loop that blocks its timers', () => {
      for (const end = now + SILENT_MS; now < end; now += 100) owner.ownEnd.isFound()
      expect(existsSync(inLock('asked'))).to.equal(false)
    })

    it('finds the mark when an answer has waited that long for the disk or the thread pool', async () => {
      await until('it has answered', () => !existsSync(inLock('asked')))
      const pipe = join(store, 'pipe')
      execFileSync('mkfifo', [pipe])
      const { UV_THREADPOOL_SIZE = 4 } = process.env
      const threads = Array.from({ length: Number(UV_THREADPOOL_SIZE) }, () => open(pipe))
      // Its timers run, so no stall shows.
      for (let second = 0; second < 2; second++) {
        now += SILENT_MS / 2
        await setTimeout(1100)
      }
      writeFileSync(inLock('../', `${ID}.ended`), '')
      const writer = openSync(pipe, 'r+')
      for (const handle of await Promise.all(threads)) await handle.close()
      closeSync(writer)
      await until('it has found the mark', () => owner.ownEnd.isFound(), 3000)
    })
  })

  describe('in the default folder', () => {
    it('is no copy because its mount has other inodes, and ends after one silence', async () => {
      lockAt('other other', 1)
      await processes.endCopies()
      expect([await processes.stateOf(ID), await folder.stateOf(ID)]).to.deep.equal(['running', 'running'])
      now += SILENT_MS
      expect([await processes.stateOf(ID), await folder.stateOf(ID)]).to.deep.equal(['missing', 'ended'])
    })

    it('makes a process in another network give up only if it shows life', async () => {
      lockAt('other other')
      for (; now < SILENT_MS; now += 1000) await folder.refuseOtherNetwork([ID])
      const asking = async () => {
        for (let round = 0; round < 4; round++, now += 1000) {
          answer()
          await folder.refuseOtherNetwork([ID])
        }
      }
      await refused(asking(), 'BAD_OPTIONS')
    })

    it('is awaited in the same network', async () => {
      lockAt(`other ${(await placeOf(store)).network}`)
      for (; now < SILENT_MS; now += 1000) {
        expect(await folder.stateOf(ID)).to.equal('running')
        await folder.refuseOtherNetwork([ID])
        answer()
      }
    })

    it('has ended if its deleted lock does not return, unless it runs on this host', async () => {
      mkdirSync(join(store, PROCESSES))
      const later = async () => {
        const state = await folder.stateOf(ID)
        now += SILENT_MS
        return state
      }
      runsHere = true
      expect([await later(), await later()]).to.deep.equal(['running', 'running'])
      runsHere = false
      expect([await later(), await later()]).to.deep.equal(['missing', 'ended'])
    })

    it('has left it only after members have had their time, and none runs on this host', async () => {
      expect(await folder.isDeserted()).to.equal(false)
      now += SILENT_MS
      expect(await folder.isDeserted()).to.equal(true)
      runsHere = true
      expect(await folder.isDeserted()).to.equal(false)
    })
  })
})
