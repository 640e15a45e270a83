/** Imitates Windows for the command and the sync of a folder. test/release/windows/ has the Windows build of Node. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { link, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { startProgram } from '../../../lib/cli/commands/znodes/child-program.ts'
import { ProgramProcesses } from '../../../lib/cli/commands/znodes/program-processes.ts'
import type { Output } from '../../../lib/cli/output.ts'
import { readZooCfg } from '../../../lib/cli/zoo-cfg/zoo-cfg.ts'
import { listFolder } from '../../../lib/client/folder/folder-listing.ts'
import { FolderSide } from '../../../lib/client/folder/folder-side.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('as on Windows', () => {
  const { platform, env } = process
  let folder: string
  beforeEach(() => {
    folder = testFolder()
    Object.defineProperty(process, 'platform', { value: 'win32' })
  })
  afterEach(() => {
    Object.defineProperty(process, 'platform', { value: platform })
    process.env = env
  })

  async function write(name: string, listing = listFolder(folder)): Promise<string> {
    const change = { kind: 'created', name, json: '1', before: undefined, overwrites: false } as const
    return new FolderSide(folder, async () => {}).write(change, await listing).then(
      () => 'written',
      error => error.message,
    )
  }

  it('a sync writes no file whose name leads elsewhere', async () => {
    for (const name of [
      'a\\..\\..\\b.json',
      'a:b.json',
      'a?.json',
      'NUL.json',
      'com1/a.json',
      'a./b.json',
      'a /b.json',
    ])
      expect(await write(name), name).to.equal('no file on Windows can have this name')
    expect(await readdir(folder)).to.deep.equal([])
    for (const name of ['console.json', 'null.json', 'a b/grün.json']) expect(await write(name)).to.equal('written')
  })

  it('a sync names the file that a name in another case would replace', async () => {
    await writeFile(join(folder, 'a.json'), '2')
    await link(join(folder, 'a.json'), join(folder, 'A.json'))
    const listing = listFolder(folder).then(found => ({
      ...found,
      files: new Map([...found.files].filter(([name]) => name === 'a.json')),
    }))
    expect(await write('A.json', listing)).to.equal('this file system does not tell this name from a.json')
  })

  it('a program that has lost its lease is ended with its descendants', async () => {
    await mkdir(join(folder, 'System32'))
    await writeFile(join(folder, 'System32', 'taskkill.exe'), '#!/bin/sh\necho "$@" > "$0.called"\n', { mode: 0o700 })
    process.env = { ...env, SystemRoot: folder }
    const child = spawn('cat')
    new ProgramProcesses(child, 'VIVARIUM_LEASE=/lock').signal('SIGTERM')
    await once(child, 'exit')
    expect(await readFile(join(folder, 'System32', 'taskkill.exe.called'), 'utf8')).to.equal(
      `/f /t /pid ${child.pid}\n`,
    )
  })

  it('a program that is not found may be a batch file', async () => {
    const said: unknown[] = []
    const out = { diagnostic: (_: unknown, text: string) => said.push(text) } as unknown as Output
    expect(await startProgram({ program: [join(folder, 'npm')], out }, {}).exitCode).to.equal(127)
    expect(said.join()).to.match(/command not found.* cmd \/c/)
  })

  it('zoo.cfg warns of a dataDir that has lost its backslashes', () => {
    const warningsOf = (dataDir: string) => readZooCfg(`dataDir=${dataDir}`, () => undefined, String).warnings.join()
    expect(warningsOf('C:\\zk\\data')).to.include('a backslash is an escape, so this is "C:zkdata"')
    for (const dataDir of ['C:/zk/data', 'C:\\\\zk\\\\data']) expect(warningsOf(dataDir)).to.not.include('dataDir')
  })
})
