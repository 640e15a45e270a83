import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { type Container, storeWithoutVolume } from '../../../../lib/start/container/store-volume.js'
import { Variables } from '../../../../lib/start/variables.js'

const mountsAt = (...points: string[]) => ({
  mounts: () => points.map(point => `30 29 0:40 / ${point} rw - overlay overlay rw\n`).join(''),
})

function warning(env: object = {}, container: Partial<Container> = {}, address = '172.18.0.2') {
  return storeWithoutVolume(new Variables({ VIVARIUM_STORE: 'file:///no-such/shop', ...env }), address, {
    isInContainer: () => true,
    outerAddresses: () => ['172.18.0.2'],
    ...mountsAt('/', '/proc', '/no-such/shop-2', '/no-such/shop/below'),
    ...container,
  })
}

describe('the warning of a store on no volume', () => {
  it('names the directory, and leaves the member ready', () => {
    expect(warning()).to.include({ code: 'alone', blocking: false })
    expect(warning()!.message).to.include('/no-such/shop is on no volume')
  })

  it('is absent on any mount, also above the store', () => {
    const env = { VIVARIUM_STORE: `file://${tmpdir()}/no-such/shop` }
    expect(warning(env, mountsAt('/'))).to.not.equal(undefined)
    expect(
      warning(
        env,
        mountsAt(
          '/',
          tmpdir().replace(/\w$/, last => `\\${last.charCodeAt(0).toString(8)}`),
        ),
      ),
    ).to.equal(undefined)
  })

  it('is absent outside a container, and for other stores', () => {
    expect(warning({}, { isInContainer: () => false })).to.equal(undefined)
    expect(warning({ VIVARIUM_STORE: 'kubernetes://shop' })).to.equal(undefined)
  })

  it('is absent if the mounts are unknown', () => {
    const unreadable = () => {
      throw new Error('ENOENT')
    }
    expect([warning({}, { mounts: unreadable }), warning({}, mountsAt('/proc'))]).to.deep.equal([undefined, undefined])
  })

  it('is absent in a container for development or tests', () => {
    for (const quiet of [warning({ VIVARIUM_ALONE: '1' }), warning({ NODE_ENV: 'test' }), warning({}, {}, '127.0.0.1')])
      expect(quiet).to.equal(undefined)
  })

  it('stays in a container that has only loopback', () => {
    expect(warning({}, { outerAddresses: () => [] }, '127.0.0.1')).to.not.equal(undefined)
  })
})
