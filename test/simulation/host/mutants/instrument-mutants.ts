/** Mutants of metrics and tracing. */
import { ClientTable } from '../../../../lib/core/pipeline/clients.ts'
import { TracedRequests } from '../../../../lib/core/pipeline/leader/traced-requests.ts'
import { RequestMeter } from '../../../../lib/host/metrics/request-meter.ts'
import { RoleMeter } from '../../../../lib/host/metrics/role-meter.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { TracedCall } from '../../../../lib/platform/tracing/call-spans.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import type { HostScenarioChange } from '../host-scenario.ts'
import type { HostMutant } from './host-mutant.ts'

const elections: HostScenarioChange = { voters: 3, faultEveryMs: 400, faults: ['isolateLeader', 'crash', 'slowDisk'] }
const traced: HostScenarioChange = { ...elections, traced: true }

export const instrumentMutants: readonly HostMutant[] = [
  {
    name: 'the counts of elections are zero during an election',
    rows: ['O4'],
    scenario: elections,
    apply: () =>
      replaceMethod(RoleMeter.prototype, 'statusChanged', statusChanged => {
        return function (this: RoleMeter, status) {
          if (status.phase === 'election') this.read = () => new RoleMeter({ now: () => 0 }).read()
          else Reflect.deleteProperty(this, 'read')
          statusChanged.call(this, status)
        }
      }),
  },
  {
    name: 'the metrics leave out watch events',
    rows: ['O4'],
    apply: () => replaceMethod(RequestMeter.prototype, 'notified', () => () => undefined),
  },
  {
    name: 'the requests of a client that has left stay outstanding',
    rows: ['O4'],
    scenario: { ...elections, outstandingMax: 10_000, roaming: 2 },
    apply: () =>
      replaceMethod(ClientTable.prototype, 'remove', remove => {
        return function (this: ClientTable, client) {
          const { outstanding } = this
          remove.call(this, client)
          this.outstanding = outstanding
        }
      }),
  },
  {
    name: 'the span of a call with an unknown outcome says that it was not applied',
    rows: ['O5'],
    scenario: traced,
    apply: () =>
      replaceMethod(TracedCall.prototype, 'failed', failed => {
        return function (this: TracedCall, error) {
          failed.call(this, error instanceof ZooKeeperError ? new ZooKeeperError(error.code, 'mutant') : error)
        }
      }),
  },
  {
    name: 'the span of a call has the zxid before that of its answer',
    rows: ['O5'],
    scenario: traced,
    apply: () =>
      replaceMethod(TracedCall.prototype, 'answered', answered => {
        return function (this: TracedCall, zxid) {
          answered.call(this, { ...zxid, counter: Math.max(0, zxid.counter - 1) })
        }
      }),
  },
  {
    name: 'a leader that steps down leaves its spans open',
    rows: ['O5'],
    scenario: { ...traced, faults: ['isolateLeader'] },
    apply: () => replaceMethod(TracedRequests.prototype, 'abandon', () => () => undefined),
  },
]
