/** The example of an adapter of one's own, against etcd. `.ci/install kubernetes` gets that server. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { delimiter } from 'node:path'
import { etcdStore } from '../../../examples/etcd-store.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { runChecks } from '../../support/run-checks.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { folders } from '../fleet/kubernetes/control-plane.ts'
import { expectRestart } from './restart.ts'

describe('the example of a store in etcd', () => {
  let server: ChildProcess | undefined
  let endpoint: string

  before(async () => {
    const [client, peer] = (await freePorts(2)).map(port => `http://127.0.0.1:${port}`) as [string, string]
    const ofClients = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`]
    const ofPeers = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`]
    const flags = [...ofClients, ...ofPeers, `--initial-cluster=default=${peer}`]
    server = spawn('etcd', flags, { cwd: temporaryFolder(), env: { PATH: folders.join(delimiter) }, stdio: 'ignore' })
    endpoint = client
    await eventually(() => etcdStore(endpoint, 'any').read('a', AbortSignal.timeout(1000)))
  })
  after(async () => {
    if (server?.kill('SIGKILL')) await once(server, 'exit')
  })

  const create = (fleet = randomUUID()) => ({ open: () => etcdStore(endpoint, fleet) })
  runChecks('complies:', storeChecks({ create }))

  it('keeps a tree over a restart', () => expectRestart(create().open(), false))
})
