import { expect } from 'chai'
import type { ApiServer } from '../../../lib/store/kubernetes/api-server.ts'
import { ownContainer, PodProcesses } from '../../../lib/store/kubernetes/pod-processes.ts'
import { statesFrom } from '../../support/stores/container-statuses.ts'
import { signal } from './stores.ts'

const MOUNTS = `2210 2201 259:1 /var/lib/kubelet/pods/5d1c/etc-hosts /etc/hosts rw,noatime - xfs /dev/nvme0n1p1 rw
2211 2203 259:1 /var/lib/kubelet/pods/5d1c/containers/web-app/8c0f1a2b /dev/termination-log rw - xfs /dev/nvme0n1p1 rw
`

describe('the container of a process in a pod', () => {
  it('is found by the token and the mounts, or else by the host name', () => {
    const claims = JSON.stringify({ 'kubernetes.io': { pod: { name: 'shop-0', uid: '5d1c' } } })
    const token = `head.${Buffer.from(claims).toString('base64url')}.signature`
    expect(ownContainer(token, { HOSTNAME: 'node' }, MOUNTS)).to.eql({
      pod: 'shop-0',
      uid: '5d1c',
      name: 'web-app',
      run: '8c0f1a2b',
    })
    expect(ownContainer('opaque', { HOSTNAME: 'shop-1' }, '')).to.eql({
      pod: 'shop-1',
      uid: undefined,
      name: undefined,
      run: undefined,
    })
  })

  it('proves the end beside a sidecar only if it is known', async () => {
    const spec = { containers: [{ name: 'web-app' }], initContainers: [{ name: 'proxy', restartPolicy: 'Always' }] }
    const { running, exited } = statesFrom(Date.now)
    const statusWith = (state: object) => ({
      containerStatuses: [{ name: 'web-app', state }],
      initContainerStatuses: [{ name: 'proxy', state: running(-process.uptime()) }],
    })
    const object = { metadata: { uid: '5d1c' }, spec, status: statusWith(running(-process.uptime())) }
    const api = { send: async () => ({ object }) } as unknown as ApiServer
    const registries = ['web-app', undefined].map(name => new PodProcesses(api, { pod: 'shop-0', name }))
    const ids = await Promise.all(registries.map(registry => registry.register(signal)))
    object.status = statusWith(exited(-process.uptime(), 0))
    expect(await Promise.all(ids.map(id => registries[0]!.stateOf(id, signal)))).to.eql(['ended', 'running'])
  })
})
