import { expect } from 'chai'
import type { ApiServer } from '../../../lib/store/kubernetes/api-server.ts'
import { type OwnContainer, PodProcesses } from '../../../lib/store/kubernetes/pod-processes.ts'
import type { ProcessState } from '../../../lib/store/store.ts'
import { BACK_OFF, CREATING, LOST, statesFrom } from '../../support/stores/container-statuses.ts'
import { SkippingClock } from '../../support/stores/skipping-clock.ts'
import { signal } from './stores.ts'

type Status = readonly [state?: object | undefined, lastState?: object | undefined, phase?: string]

/** The process begins then. */
const ORIGIN_MS = 1_800_000_000_000
const { running, exited } = statesFrom(() => ORIGIN_MS)
const OWN = { pod: 'shop-0', uid: '5d1c', name: 'app', run: '8c0f1a2b' }
const OTHER = { pod: 'shop-1', uid: '77aa', name: 'app', run: '11111111' }

/** Each request gets the next status, and the last one stays. */
function registry(own: OwnContainer, ...statuses: Status[]): PodProcesses {
  const send = async () => {
    const [state, lastState = {}, phase = 'Running'] = statuses.length > 1 ? statuses.shift()! : statuses[0]!
    const status = { phase, containerStatuses: state && [{ name: 'app', state, lastState }] }
    return { object: { metadata: { uid: OWN.uid }, spec: { containers: [{ name: 'app' }] }, status } }
  }
  const clock = new SkippingClock()
  clock.wall = () => ORIGIN_MS + clock.now()
  return new PodProcesses({ send } as unknown as ApiServer, own, clock, () => clock.now() / 1000)
}

const register = (...seen: Status[]) => registry(OWN, ...seen).register(signal)

function judges(subject: string, id: () => Promise<string>, rows: Record<string, [ProcessState, ...Status]>): void {
  describe(subject, () => {
    for (const [when, [expected, ...status]] of Object.entries(rows))
      it(`is ${expected} when ${when}`, async () => {
        expect(await registry(OTHER, status).stateOf(await id(), signal)).to.equal(expected)
      })
  })
}

describe('a process in a pod', () => {
  judges('that has seen its own run', () => register([CREATING], [running(0)]), {
    'nothing has changed': ['running', running(0)],
    'a controller has failed the pod of a node that is cut off': ['running', running(0), {}, 'Failed'],
    'its container has exited': ['ended', exited(0, 60)],
    'its container has restarted at once': ['ended', running(3), exited(0, 2)],
    'its container is in a crash loop': ['ended', BACK_OFF, exited(70, 71)],
    'its sandbox is created again': ['ended', CREATING, exited(0, 60)],
    'its pod is evicted': ['ended', exited(0, 60), {}, 'Failed'],
    'an eviction has also removed the container': ['missing', LOST, LOST, 'Failed'],
    'the runtime does not know the state': ['missing', LOST],
    'its node has rebooted': ['ended', running(90), LOST],
    'a reboot has left no trace of its run': ['ended', running(90)],
    'a reboot has left the end of an older run': ['ended', running(90), exited(-50, -10)],
    'a reboot has set the clock back': ['ended', running(-3600)],
    'the kubelet sorts the next run before its own': ['ended', exited(0, -3610), running(-3600)],
    'no run has started since the reboot': ['missing', CREATING, LOST],
    'no run has started, and an older end is left': ['missing', CREATING, exited(-50, -10)],
    'the rebooted kubelet rejects the pod': ['missing', undefined, undefined, 'Failed'],
  })

  judges('that has seen the run before its own', () => register([running(-600)]), {
    'the end of that run is reported': ['running', exited(-600, 0)],
    'its back-off is reported': ['running', BACK_OFF, exited(-600, -10)],
    'its own run is reported': ['running', running(0), exited(-600, 0)],
    'its own run is reported after a reboot': ['running', running(0), LOST],
    'the clock has stepped back between the runs': ['running', running(0), exited(-600, 3000)],
    'the clock has stepped forward since its start': ['running', running(-3600), LOST],
    'the runtime has noted its start a little late': ['running', running(3), LOST],
    'a start is much later, and may still be its own': ['missing', running(90), LOST],
    'its own run has exited': ['ended', running(61), exited(0, 60)],
  })

  judges('that has seen a run which crashed at once', () => register([running(-2)]), {
    'its own run is reported': ['running', running(2), exited(-2, -1)],
  })

  judges('that has seen no run', () => register([CREATING, LOST]), {
    'a postStart hook delays the status': ['running', CREATING, LOST],
    'its own run is reported': ['running', running(1), LOST],
    'its node has rebooted': ['missing', running(90)],
  })

  judges('whose clock has stepped back since its start', () => register([running(3600), exited(0, 3590)]), {
    'nothing has changed': ['running', running(3600), exited(0, 3590)],
  })

  judges('of release 0.4', async () => 'shop-0/5d1c/app/1800000001/0a1b2c3d', {
    'its start is noted in the next second': ['running', running(1), LOST],
    'its container has restarted': ['ended', running(61), exited(0, 60)],
    'its node has rebooted': ['missing', running(90), LOST],
    'no run has started since the reboot': ['missing', CREATING, LOST],
  })

  it('has ended for a process in another run of its container, whatever the status says', async () => {
    const id = await register([running(-600)])
    const { run } = OTHER
    const judges = [{ ...OWN, run }, OWN, { ...OWN, run: undefined }, { ...OWN, run, name: 'sidecar' }]
    const states = await Promise.all(judges.map(own => registry(own, [running(-600)]).stateOf(id, signal)))
    expect(states).to.eql(['ended', 'running', 'running', 'running'])
    const withoutRun = await registry({ ...OWN, run: undefined }, [running(0)]).register(signal)
    expect(await registry(OWN, [running(0)]).stateOf(withoutRun, signal)).to.equal('running')
  })

  it('has an id of a fixed format, which release 0.4 reads', async () => {
    const id = await register([running(-1)])
    expect(id).to.match(/^shop-0\/5d1c\/app\/1800000001\/[\da-f]{8}8c0f1a2b6b49d2006b49d1ff$/)
    expect(id).to.match(/^([a-z\d][a-z\d.-]*)\/([\w-]+)\/([a-z\d,-]+)\/(\d+)\/[\da-f]+$/)
  })
})
