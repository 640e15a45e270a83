import { expect } from 'chai'
import { nodeOf } from '../../../../lib/fleet/store/processes/process-node.ts'
import { processName } from '../../../../lib/fleet/store/record.ts'
import type { ApiServer } from '../../../../lib/store/kubernetes/api-server.ts'
import { PodProcesses } from '../../../../lib/store/kubernetes/pod-processes.ts'
import { SkippingClock } from '../../../support/stores/skipping-clock.ts'

const { signal } = new AbortController()

/** A registry in the pod `shop-0`. Each pod has its name as its uid. */
function inPod(nodeName: () => unknown) {
  const send = async (_: string, path: string) => ({
    object: { metadata: { uid: path.split('/')[1] }, spec: { nodeName: nodeName(), containers: [{ name: 'app' }] } },
  })
  const processes = new PodProcesses({ send } as unknown as ApiServer, { pod: 'shop-0' }, new SkippingClock(), () => 0)
  return { processes, ask: (id: string) => nodeOf({ processes }, processName(id), { debug() {} }, signal) }
}

describe('P17: the node of a process in a pod', () => {
  const OTHER = 'shop-1/shop-1/app/1/00'

  it('costs the process itself no further request', async () => {
    let node = 'first'
    const { processes, ask } = inPod(() => node)
    const own = await processes.register(signal)
    node = 'second'
    expect([await ask(own), await ask(OTHER)]).to.eql(['first', 'second'])
  })

  it('is unknown if another pod has taken the name, or the id is of another platform', async () => {
    const { ask } = inPod(() => 'node')
    expect([await ask('shop-1/former/app/1/00'), await ask('1234')]).to.eql([undefined, undefined])
  })

  it('is unknown if the request fails, or the name would make the entry of a member invalid', async () => {
    expect(await inPod(() => expect.fail('down')).ask(OTHER)).to.equal(undefined)
    for (const name of [undefined, '', 7, 'a\nb', 'n'.repeat(256)])
      expect(await inPod(() => name).ask(OTHER)).to.equal(undefined)
  })
})
