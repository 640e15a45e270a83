/** A port belongs to one worker of node:cluster, although Node.js shares ports among workers by default. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect } from 'chai'
import { bundled } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const program = join(import.meta.dirname, 'cluster-workers-program.ts')

describe('peers in two workers of node:cluster', () => {
  it('do not share a port', async () => {
    const directory = testFolder()
    const ports = await freePorts(3)
    const primary = fork(bundled(program), [...ports.map(String), join(directory, '1.sock')], { execArgv: [] })
    const ended = once(primary, 'exit')
    const [[first, second]] = await once(primary, 'message')
    await ended
    const kinds = ['clientPort', 'adminServer', 'tcp', 'ipc']
    expect(first).to.deep.equal(Object.fromEntries(kinds.map(kind => [kind, 'listens'])))
    expect(second).to.have.all.keys(kinds)
    for (const kind of kinds) expect(second[kind], kind).to.include('PORT_IN_USE')
  }).timeout(120_000)
})
