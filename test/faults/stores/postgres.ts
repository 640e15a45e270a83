/** The example of an adapter of one's own, against PostgreSQL. `.ci/install postgres` gets the server and its client. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { chownSync, readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { type Pool, postgresStore, TABLE } from '../../../examples/postgres-store.js'
import { storeChecks } from '../../../lib/testing/compliance/index.js'
import { root } from '../../support/built.js'
import { runChecks } from '../../support/run-checks.js'
import { temporaryFolder } from '../../support/temporary-folders.js'
import { eventually } from '../../support/until.js'
import { expectRestart } from './restart.js'

const VERSIONS = '/usr/lib/postgresql'
const NOBODY = 65534

describe('the example of a store in PostgreSQL', () => {
  let server: ChildProcess | undefined
  let pool: (Pool & { end(): Promise<void> }) | undefined

  before(async () => {
    const pg = createRequire(join(root, 'node_modules/.cache/pg/'))('pg')
    const [bin, folder] = [join(VERSIONS, readdirSync(VERSIONS)[0]!, 'bin'), temporaryFolder()]
    // PostgreSQL refuses to run as root.
    const user = process.getuid!() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined
    if (user !== undefined) chownSync(folder, NOBODY, NOBODY)
    const options = { ...user, cwd: folder, env: {}, stdio: 'ignore' } as const
    execFileSync(join(bin, 'initdb'), ['-D', 'data', '-U', 'test', '--auth=trust', '--no-sync'], options)
    // It listens only at a socket in its folder.
    server = spawn(join(bin, 'postgres'), ['-D', 'data', '-h', '', '-k', folder, '-p', '5432'], options)
    pool = new pg.Pool({ host: folder, port: 5432, user: 'test', database: 'postgres' })
    await eventually(() => pool!.query(TABLE, []))
  })
  after(async () => {
    await pool?.end()
    if (server?.kill('SIGTERM')) await once(server, 'exit')
  })

  const create = (fleet = randomUUID()) => ({ open: () => postgresStore(pool!, fleet) })
  runChecks('complies:', storeChecks({ create }))

  it('keeps a tree over a restart', () => expectRestart(create().open(), false))
})
