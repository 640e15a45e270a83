/** Follows docs/operating/store.md with the built package, from a directory to any store. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import type * as Vivarium from '../../../lib/index.ts'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'

const page = readFileSync(join(root, 'docs/operating/store.md'), 'utf8')
const section = page.split('\n## Moving or copying a store\n')[1]!
const blockOf = (language: string) => section.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!

export function expectMove(target: string): Promise<void> {
  return inPackage(async folder => {
    const ports = await freePorts(2)
    const program = blockOf('js')
      .replaceAll(/288[89]/g, shown => `${ports[Number(shown) - 2888]}`)
      .replace("pathToFileURL('new-store').href", JSON.stringify(target))
    expect(program).to.include(target)
    writeFileSync(join(folder, 'move.mjs'), program)
    expect(await run('node move.mjs', folder)).to.include('hello')
  })
}

export function expectSeed(target: string): Promise<void> {
  return inPackage(async folder => {
    const { start }: typeof Vivarium = await import(builtFile('lib', 'index.js'))
    const source = pathToFileURL(join(folder, 'store')).href
    const secretOf = (name: string) => join(folder, `${name}.secret`)
    const open = async (name: string, store: string) =>
      start({
        env: {
          ...(await variables()),
          VIVARIUM_ENSEMBLE: name,
          VIVARIUM_STORE: store,
          VIVARIUM_SECRET_FILE: secretOf(name),
        },
      })
    for (const name of ['shop', 'staging']) writeFileSync(secretOf(name), `the long secret of ${name}`, { mode: 0o600 })
    {
      await using first = await open('shop', source)
      await first.create('/greeting', 'hello')
    }
    await using shop = await open('shop', source)
    await shop.sync('/')
    const commands = blockOf('sh')
      .replaceAll('npx vivarium', `node "${builtFile('lib', 'cli', 'main.js')}"`)
      .replace('file:///var/lib/shop', source)
      .replace('s3://bucket/staging', target)
    expect(commands).to.include(source).and.include(target)
    await run(commands, folder)
    await shop.set('/greeting', 'changed')
    await using staging = await open('staging', target)
    expect((await staging.get('/greeting')).value).to.equal('hello')
  })
}

/** There, 'vivarium' resolves to the package by its own name, as in an application. */
function inPackage(use: (folder: string) => Promise<void>): Promise<void> {
  const folder = join(root, 'dist', `moved-store-${process.pid}`)
  mkdirSync(folder)
  return use(folder).finally(() => rmSync(folder, { recursive: true, force: true }))
}

async function variables() {
  const [port] = await freePorts(1)
  return { VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_LOG_LEVEL: 'error' }
}

async function run(commands: string, cwd: string): Promise<readonly string[]> {
  const program = new RunningProgram('/bin/sh', ['-ec', commands], { cwd, env: await variables() })
  expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
  return program.lines
}
