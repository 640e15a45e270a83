import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { type Container, refuseStoreOnNoVolume } from '../../../../lib/start/container/store-volume.ts'
import { Variables } from '../../../../lib/start/variables.ts'

const mountsAt = (...points: string[]) => ({
  mounts: () => points.map(point => `30 29 0:40 / ${point} rw - overlay overlay rw\n`).join(''),
})

function refusal(env: object = {}, container: Partial<Container> = {}, address = '172.18.0.2', sign?: string) {
  const variables = new Variables({ VIVARIUM_STORE: 'file:///no-such/shop', ...env }, undefined, 'NODE_ENV' in env)
  refuseStoreOnNoVolume(variables, sign, address, {
    isInContainer: () => true,
    ...mountsAt('/', '/proc', '/no-such/shop-2', '/no-such/shop/below'),
    ...container,
  })
  try {
    return void variables.throwIfRefused()
  } catch (error) {
    return (error as Error).message
  }
}

describe('the refusal of a store on no volume', () => {
  it('names the directory and the line that allows it', () => {
    expect(refusal()).to.include('/no-such/shop is on no volume').and.include('VIVARIUM_ALONE=1')
  })

  it('is absent on any mount, also above the store', () => {
    const env = { VIVARIUM_STORE: `file://${tmpdir()}/no-such/shop` }
    expect(refusal(env, mountsAt('/'))).to.not.equal(undefined)
    expect(
      refusal(
        env,
        mountsAt(
          '/',
          tmpdir().replace(/\w$/, last => `\\${last.charCodeAt(0).toString(8)}`),
        ),
      ),
    ).to.equal(undefined)
  })

  it('stays on a volume that each replica has for itself', () => {
    const id = 'c4'.repeat(32)
    const on = (source: string) =>
      refusal(
        { VIVARIUM_STORE: `file://${tmpdir()}/shop` },
        {
          mounts: () => `${mountsAt('/').mounts()}31 30 8:1 ${source} ${tmpdir()} rw - ext4 /dev/sda1 rw\n`,
        },
      )
    for (const source of [
      `/var/lib/docker/volumes/${id}/_data`,
      `/var/lib/containers/storage/volumes/${id}/_data`,
      `/var/lib/containerd/io.containerd.grpc.v1.cri/containers/${id}/volumes/${id}`,
    ])
      expect(on(source)).to.include('is on an anonymous volume').and.include('Mount one named volume')
    expect(on('/var/lib/kubelet/pods/0f3c/volumes/kubernetes.io~empty-dir/store')).to.include('is on an emptyDir')
    // A named volume, also one of a daemon that runs in a container, and a persistent volume.
    for (const source of [
      '/var/lib/docker/volumes/shop_store/_data',
      `/var/lib/docker/volumes/${id}/_data/volumes/shop_store/_data`,
      '/var/lib/kubelet/pods/0f3c/volumes/kubernetes.io~empty-dir/dind/volumes/shop_store/_data',
      '/opt/local-path-provisioner/pvc-0f3c_shop_store',
    ])
      expect(on(source)).to.equal(undefined)
  })

  it('is absent outside a container, and for other stores', () => {
    expect(refusal({}, { isInContainer: () => false })).to.equal(undefined)
    expect(refusal({ VIVARIUM_STORE: 'kubernetes://shop' })).to.equal(undefined)
  })

  it('is absent if the mounts are unknown', () => {
    const unreadable = () => {
      throw new Error('ENOENT')
    }
    expect([refusal({}, { mounts: unreadable }), refusal({}, mountsAt('/proc'))]).to.deep.equal([undefined, undefined])
  })

  it('is absent in a container for development or tests', () => {
    for (const quiet of [refusal({ VIVARIUM_ALONE: '1' }), refusal({ NODE_ENV: 'test' }), refusal({}, {}, '127.0.0.1')])
      expect(quiet).to.equal(undefined)
  })

  it('stays on loopback with a sign of production', () => {
    expect(refusal({}, {}, '127.0.0.1', 'NODE_ENV is production')).to.include('NODE_ENV is production, and the store')
  })
})
