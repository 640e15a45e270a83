/** The locks of processes at `file://`, which both releases read. */
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { build } from 'esbuild'
import { FileProcesses } from '../../../lib/store/file/file-processes.ts'
import { root } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { FORMER_RELEASE } from '../former/exceptions.ts'
import { BUNDLE, hasCommit, unpack } from './releases.ts'

const KILLED = '042-0123456789abcdef'

describe('the lock of a process beside the former release', function () {
  this.timeout(120_000)
  const releases = { present: FileProcesses, former: FileProcesses }

  before(async function () {
    if (!hasCommit(FORMER_RELEASE)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${FORMER_RELEASE}`)
      this.skip()
    }
    const folder = join(testFolder(), 'former')
    const outfile = join(folder, 'processes.mjs')
    await unpack(FORMER_RELEASE, folder, root, 'package.json')
    await build({ ...BUNDLE, entryPoints: [join(folder, 'lib/store/file/file-processes.ts')], outfile })
    releases.former = (await import(pathToFileURL(outfile).href)).FileProcesses
  })

  for (const [writes, reads] of [
    ['present', 'former'],
    ['former', 'present'],
  ] as const)
    it(`of the ${writes} release tells the ${reads} one whether it runs, was killed or has stopped`, async () => {
      const folder = testFolder()
      const [owner, reader] = [new releases[writes](folder), new releases[reads](folder)]
      const id = await owner.register()
      try {
        // A kill leaves the same text, and a free lock.
        const held = join(folder, KILLED, 'lock/held')
        mkdirSync(join(folder, KILLED, 'lock'), { recursive: true })
        writeFileSync(held, '')
        const text = readFileSync(join(folder, id, 'inode'), 'utf8')
        writeFileSync(join(folder, KILLED, 'inode'), text.replace(/^\d+/, `${statSync(held, { bigint: true }).ino}`))
        expect([await reader.stateOf(id), await reader.stateOf(KILLED)]).to.deep.equal(['running', 'ended'])
      } finally {
        await owner.close()
      }
      expect(await reader.stateOf(id)).to.equal('ended')
    })
})
