/** The file `inode` of a process's lock at `file://`, without its first word, the inode. Never change these bytes. */
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { FileProcesses } from '../../../../lib/store/file/file-processes.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

const ID = '042-0123456789abcdef'
const OF_0_12 = ' 7d1f3c52-9a4e-4b0d-8c6f-2e5a1b9d0c47'
const ON_LOCAL_DISK = `${OF_0_12} local 5b0e6f0c1d7a4e92b83c7f41a9d2e650`
const ON_MACOS = `${OF_0_12} darwin darwin`
const place = async () => ({ locks: 'local', network: '5b0e6f0c1d7a4e92b83c7f41a9d2e650' })

describe('the golden lock of a process', () => {
  /** Resolves with the state of a process whose lock is free, and with the folder of that lock. */
  async function lookAt(golden: string): Promise<[state: string, folder: string]> {
    const root = testFolder()
    const held = join(root, ID, 'lock/held')
    mkdirSync(join(root, ID, 'lock'), { recursive: true })
    writeFileSync(held, '')
    writeFileSync(join(root, ID, 'inode'), statSync(held, { bigint: true }).ino + golden)
    return [await new FileProcesses(root, { place }).stateOf(ID), join(root, ID)]
  }

  it('proves an end if it is of 0.12, or of a local disk', async () => {
    for (const golden of [OF_0_12, ON_LOCAL_DISK]) expect((await lookAt(golden))[0]).to.equal('ended')
  })

  it('gets a question if it is of another mount', async () => {
    const [state, folder] = await lookAt(ON_MACOS)
    expect([state, readFileSync(join(folder, 'asked'), 'utf8')]).to.deep.equal(['running', ''])
  })
})
