/** File locks in a unit of systemd. test/faults/fleet/systemd/ runs the real one. */
import fs, { readdir, rename } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { mock } from 'node:test'
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { HostLocks } from '../../../lib/store/file/host-locks.ts'
import { placeOf } from '../../../lib/store/file/process-place.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('the locks in a state directory', () => {
  const all: HostLocks[] = []
  const open = (folder: string, boot: string | undefined) => {
    const lasting = { folders: [folder], boot: async () => boot }
    return all[all.push(new HostLocks('shop', { temporaryFolders: [], kernel: async () => 'addresses', lasting })) - 1]!
  }
  afterEach(() => Promise.all(all.splice(0).map(each => each.close())))

  it('prove a crash only under the boot that took them', async () => {
    const folder = testFolder()
    const locks = open(folder, 'first')
    const id = await locks.hold()
    // The lock becomes free, and its process does not write its end.
    await rename(folder, `${folder}.aside`)
    await locks.close()
    await rename(`${folder}.aside`, folder)
    const states = []
    for (const boot of ['second', undefined, 'first']) states.push(await open(folder, boot).stateOf(id))
    expect(states).to.deep.equal(['missing', 'missing', 'ended'])
  })

  it('are not taken without the id of the boot', async () => {
    expect(await open(testFolder(), undefined).hold()).to.equal('')
  })

  it('are in each path of STATE_DIRECTORY, which may then become a data directory', async () => {
    const { env } = process
    const folders = [testFolder(), testFolder()] as const
    try {
      process.env = { ...env, STATE_DIRECTORY: folders.join(':') }
      await all[all.push(new HostLocks('shop')) - 1]!.hold()
    } finally {
      process.env = env
    }
    for (const folder of folders) expect(await readdir(folder)).to.deep.equal([`vivarium-locks-${process.getuid!()}`])
    await using peer = await Peer.open({ id: 1, dataDir: folders[0] })
    await peer.serving()
  })
})

describe('a process that sees neither the id of the boot nor its addresses', () => {
  afterEach(() => {
    mock.restoreAll()
    syncBuiltinESMExports()
  })

  it('never assumes that another one sees its locks on a shared file system', async () => {
    const hidden = () => {
      throw new Error('hidden')
    }
    mock.method(fs, 'readFile', async () => hidden())
    mock.method(os, 'networkInterfaces', hidden)
    syncBuiltinESMExports()
    // As a network file system, /proc is none of the local ones.
    expect((await placeOf('/proc')).locks).not.to.equal((await placeOf('/proc')).locks)
  })
})
