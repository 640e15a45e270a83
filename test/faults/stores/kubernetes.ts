/** The store at `kubernetes://`, against the API server with RBAC. The test reports the states in the kubelet's place. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { connect, Peer } from '../../../lib/index.ts'
import type { Store } from '../../../lib/store/index.ts'
import { ACCOUNT_FOLDER } from '../../../lib/store/kubernetes/api-server.ts'
import { openKubernetesStore } from '../../../lib/store/kubernetes/kubernetes-store.ts'
import { isLackOfRoom } from '../../../lib/store/room/lack-of-room.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { root } from '../../support/built.ts'
import { refused, rejectionOf } from '../../support/refusal.ts'
import { runChecks } from '../../support/run-checks.ts'
import { CREATING, LOST, statesFrom } from '../../support/stores/container-statuses.ts'
import { expectNoLoss } from '../../support/stores/killed-writers.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { API_PORT, CERTIFICATE, ControlPlane } from '../fleet/kubernetes/control-plane.ts'
import { expectRestart } from './restart.ts'

const { signal } = new AbortController()
const DATA = Buffer.from('data')
const NAMESPACE = '/api/v1/namespaces/shop'
const IN_POD = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: `${API_PORT}` }

// Times count from the start of this process.
const { running, exited } = statesFrom(() => performance.timeOrigin)
const exitedNow = () => exited(0, process.uptime())

describe('the store at kubernetes://', () => {
  const api = new ControlPlane()
  const pods = new Map<Store, string>()
  let count = 0
  const newName = () => `name-${++count}`

  /** Creates a pod, and the folder that the kubelet would mount. */
  async function createPod({ name = newName(), account = 'shop', containers = ['app'], folder = temporaryFolder() }) {
    const spec = { serviceAccountName: account, containers: containers.map(each => ({ name: each, image: 'shop' })) }
    await api.send('POST', `${NAMESPACE}/pods`, { metadata: { name }, spec })
    const request = { spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name } } }
    const path = `${NAMESPACE}/serviceaccounts/${account}/token`
    const { status } = await api.send<{ status: { token: string } }>('POST', path, request)
    writeFileSync(join(folder, 'token'), status.token)
    writeFileSync(join(folder, 'namespace'), 'shop')
    copyFileSync(CERTIFICATE, join(folder, 'ca.crt'))
    return { name, folder }
  }

  async function inPod(storeName: string, options: Parameters<typeof createPod>[0] = {}): Promise<Store> {
    const { name, folder } = await createPod(options)
    const store = openKubernetesStore(storeName, { ...IN_POD, HOSTNAME: 'the-node' }, folder)
    pods.set(store, name)
    await report(store, { app: { state: running(0) } })
    return store
  }

  async function report(store: Store, containers: Record<string, object>, phase = 'Running'): Promise<void> {
    const containerStatuses = Object.entries(containers).map(([name, states]) => ({ name, image: 'shop', ...states }))
    await api.send('PATCH', `${NAMESPACE}/pods/${pods.get(store)}/status`, { status: { phase, containerStatuses } })
  }

  let observer: Store
  const stateOf = (id: string) => observer.processes!.stateOf(id, signal)

  before(async function () {
    this.timeout(300_000)
    await api.start()
    await api.send('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } })
    for (const name of ['shop', 'unbound'])
      await api.send('POST', `${NAMESPACE}/serviceaccounts`, { metadata: { name } })
    const [rbac, metadata] = ['/apis/rbac.authorization.k8s.io/v1/namespaces/shop', { name: 'shop' }]
    const rules = [
      { apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'create', 'update', 'delete'] },
      { apiGroups: [''], resources: ['pods'], verbs: ['get'] },
    ]
    await api.send('POST', `${rbac}/roles`, { metadata, rules })
    const subjects = [{ kind: 'ServiceAccount', name: 'shop', namespace: 'shop' }]
    await api.send('POST', `${rbac}/rolebindings`, { metadata, subjects, roleRef: { kind: 'Role', name: 'shop' } })
    observer = await inPod('shop')
    await eventually(() => observer.read('a', signal))
  })

  const create = (name = newName()) => ({ open: () => inPod(name) })
  const endProcess = (store: Store) => report(store, { app: { state: exitedNow() } })
  runChecks('complies:', storeChecks({ create, endProcess }))

  it("keeps a tree over a restart, from the peer's own thread", async () => {
    // This file system exists only in the test's namespaces.
    expect(execFileSync('findmnt', ['-no', 'FSTYPE', '-T', '/var/run'], { encoding: 'utf8' })).to.include('tmpfs')
    mkdirSync(ACCOUNT_FOLDER, { recursive: true })
    await createPod({ folder: ACCOUNT_FOLDER })
    Object.assign(process.env, IN_POD, { KUBECONFIG: '' })
    await expectRestart('kubernetes://restart', true)
  })

  it('loses no acknowledged write when all instances are killed', async () => {
    mkdirSync(ACCOUNT_FOLDER, { recursive: true })
    let former: string | undefined
    const nextPod = async (): Promise<void> => {
      const status = { phase: 'Failed', containerStatuses: [{ name: 'app', image: 'shop', state: exitedNow() }] }
      if (former !== undefined) await api.send('PATCH', `${NAMESPACE}/pods/${former}/status`, { status })
      former = (await createPod({ folder: ACCOUNT_FOLDER })).name
    }
    const env = { ...IN_POD, KUBECONFIG: '', VIVARIUM_STORE: 'kubernetes://killed' }
    await expectNoLoss(env, [1, 3, 1], nextPod)
  })

  it('serves a client that may only get the ConfigMap of the record', async () => {
    const [rbac, metadata] = ['/apis/rbac.authorization.k8s.io/v1/namespaces/shop', { name: 'worker' }]
    const rule = { apiGroups: [''], resources: ['configmaps'], resourceNames: ['vivarium.read.record'], verbs: ['get'] }
    const subjects = [{ kind: 'ServiceAccount', name: 'worker', namespace: 'shop' }]
    await api.send('POST', `${NAMESPACE}/serviceaccounts`, { metadata })
    await api.send('POST', `${rbac}/roles`, { metadata, rules: [rule] })
    await api.send('POST', `${rbac}/rolebindings`, { metadata, subjects, roleRef: { kind: 'Role', name: 'worker' } })
    const secret = 'the secret of this fleet'
    const [store, transport] = [await inPod('read'), tcp({ port: 0, secret })]
    await using peer = await Peer.open({ store, transport, bootstrap: 'single', dataDir: ':memory:' })
    await using zk = await connect(await inPod('read', { account: 'worker' }), { secret })
    await zk.create('/a', DATA)
    expect(peer.view.get('/a')).to.not.equal(undefined)
  })

  it('tells a full ResourceQuota from a missing permission', async () => {
    const path = `${NAMESPACE}/resourcequotas`
    const hard = { configmaps: '1' }
    const write = (store: Store) => store.write(newName(), DATA, undefined, signal)
    expect(isLackOfRoom(await rejectionOf(write(await inPod('shop', { account: 'unbound' }))))).to.equal(false)
    await api.send('POST', path, { metadata: { name: 'full' }, spec: { hard } })
    await api.send('PATCH', `${path}/full/status`, { status: { hard, used: hard } })
    await eventually(async () => expect(isLackOfRoom(await rejectionOf(write(observer)))).to.equal(true))
    await api.send('DELETE', `${path}/full`)
    await eventually(() => write(observer))
  })

  it('keeps what other tools have added to a ConfigMap', async () => {
    const path = `${NAMESPACE}/configmaps/vivarium.shop.shared`
    const owner = await api.send<{ metadata: { uid: string } }>('GET', `${NAMESPACE}/serviceaccounts/shop`)
    const metadata = {
      labels: { team: 'sales', 'vivarium-store': 'shop' },
      annotations: { 'example.com/backup': 'daily' },
      finalizers: ['example.com/keep'],
      ownerReferences: [{ apiVersion: 'v1', kind: 'ServiceAccount', name: 'shop', uid: owner.metadata.uid }],
    }
    const before = await observer.write('shared', Buffer.from('old'), undefined, signal)
    await api.send('PATCH', path, { metadata, data: { note: 'kept' } })
    expect(await observer.write('shared', DATA, before, signal)).to.equal(undefined)
    const own = await observer.write(
      'shared',
      Buffer.from('new'),
      (await observer.read('shared', signal))!.version,
      signal,
    )
    // This write takes the additions from the answer to the last one.
    expect(await observer.write('shared', DATA, own, signal)).to.be.a('string')
    expect(await observer.write('shared', Buffer.from('stale'), own, signal)).to.equal(undefined)
    const after = await api.send<{ metadata: object }>('GET', path)
    expect(after.metadata).to.deep.include(metadata)
    expect(after).to.deep.include({ data: { note: 'kept' }, binaryData: { data: DATA.toString('base64') } })
  })

  it('has a manifest that spreads its pods over nodes, and whose deletion leaves the secret', async () => {
    const kubectl = (command: string, ...more: string[]) => api.kubectl(['-n=manual', ...command.split(' '), ...more])
    const manifest = join(root, 'examples', 'deploy', 'kubernetes.yaml')
    await kubectl('create namespace manual')
    await kubectl('create secret generic shop --from-literal=secret=data')
    await kubectl('apply -f', manifest)
    expect(await kubectl('get deployment shop -o jsonpath={..topologyKey}')).to.equal('kubernetes.io/hostname')
    await kubectl('delete -f', manifest)
    expect(await kubectl('get secret shop -o jsonpath={.data.secret}')).to.equal(DATA.toString('base64'))
  })

  it('names the missing permission', async () => {
    const store = await inPod('shop', { account: 'unbound' })
    expect((await rejectionOf(store.read('a', signal))).message).to.match(/403: .*cannot get resource "configmaps"/)
    expect((await rejectionOf(store.write('a', DATA, undefined, signal))).message).to.include('cannot create')
    expect((await rejectionOf(store.processes!.register(signal))).message).to.include('cannot get resource "pods"')
  })

  it('takes up a renewed token', async () => {
    const folder = temporaryFolder()
    const store = await inPod('shop', { account: 'unbound', folder })
    await createPod({ folder })
    expect(await store.read('a', signal)).to.equal(undefined)
  })

  it('says what a pod without a token needs', async () => {
    const { message } = await refused(() => openKubernetesStore('shop', IN_POD, temporaryFolder()), 'BAD_OPTIONS')
    expect(message).to.include('automountServiceAccountToken')
  })

  it('works with KUBECONFIG, and then proves no end', async () => {
    const file = join(temporaryFolder(), 'kubeconfig')
    const config = {
      clusters: [
        { name: 'a', cluster: { server: `https://127.0.0.1:${API_PORT}`, 'certificate-authority': CERTIFICATE } },
      ],
      users: [{ name: 'a', user: { token: api.token } }],
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a', namespace: 'shop' } }],
      'current-context': 'a',
    }
    const program = `import { openStore } from 'vivarium/store'
      const store = await openStore('kubernetes://shop').catch(error => void console.log(error.reason))
      if (store) console.log(await store.write('outside', Buffer.from('data')), store.processes)`
    const options = { cwd: root, env: { KUBECONFIG: file }, encoding: 'utf8' } as const
    const run = () => execFileSync(process.execPath, ['--input-type=module', '-e', program], options).trim()
    expect(run()).to.include('a kubeconfig that can be read (ENOENT)')
    writeFileSync(file, JSON.stringify(config))
    const printed = run()
    const { data, version } = (await observer.read('outside', signal))!
    expect([data, printed]).to.eql([DATA, `${version} undefined`])
  })

  describe('a process', () => {
    it('has ended when its container has restarted', async () => {
      const store = await inPod('shop')
      const id = await store.processes!.register(signal)
      await report(store, { app: { state: running(process.uptime() + 1), lastState: exitedNow() } })
      expect(await stateOf(id)).to.equal('ended')
    })

    it('is missing after a reboot, and has ended when its container runs again', async () => {
      const store = await inPod('shop')
      const id = await store.processes!.register(signal)
      await report(store, { app: { state: CREATING, lastState: LOST, restartCount: 1 } })
      expect(await stateOf(id)).to.equal('missing')
      await report(store, { app: { state: running(process.uptime() + 60), restartCount: 0 } })
      expect(await stateOf(id)).to.equal('ended')
    })

    it('has not ended when the end of the run before it is reported late', async () => {
      const store = await inPod('shop')
      await report(store, { app: { state: running(-60) } })
      const id = await store.processes!.register(signal)
      await report(store, { app: { state: running(0), lastState: exited(-60, 0) } })
      expect(await stateOf(id)).to.equal('running')
    })

    it("has not ended by a report that it has seen, even if its clock is behind the node's", async () => {
      const store = await inPod('shop')
      await report(store, { app: { state: running(3601), lastState: exited(0, 3600) } })
      expect(await stateOf(await store.processes!.register(signal))).to.equal('running')
    })

    it('has not ended with a sidecar, or by the phase that a controller sets', async () => {
      const store = await inPod('shop', { containers: ['proxy', 'app'] })
      const id = await store.processes!.register(signal)
      await report(store, { proxy: { state: exitedNow() }, app: { state: running(0) } }, 'Failed')
      expect(await stateOf(id)).to.equal('running')
    })

    it('is missing if the kubelet has lost its container, its pod is deleted, or another pod has the name', async () => {
      const name = newName()
      const store = await inPod('shop', { name })
      const id = await store.processes!.register(signal)
      await report(store, { app: { state: LOST } })
      expect(await stateOf(id)).to.equal('missing')
      await api.send('DELETE', `${NAMESPACE}/pods/${name}?gracePeriodSeconds=0`)
      expect(await stateOf(id)).to.equal('missing')
      await endProcess(await inPod('shop', { name }))
      expect(await stateOf(id)).to.equal('missing')
    })
  })
})
