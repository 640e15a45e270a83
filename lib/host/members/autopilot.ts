/**
 * Runs autopilot on one peer. While that peer leads, it checks the members' health, decides, and submits the change.
 *
 * - One change is in flight at a time. It is a compare-and-set, so it never undoes an operator's concurrent change.
 * - A change that this peer has not sent yet is abandoned when its leadership ends.
 * - Each change is logged. Each reason to wait is logged when it first applies.
 */

import { hasCode } from '../../model/errors.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { ResolvedAutopilot } from '../options/autopilot-options.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { AutopilotReport } from '../status/status-report.js'
import { decide, type Step } from './decide.js'
import { type ChangeOptions, type MemberHost, submitChange } from './member-changes.js'
import { MemberHealthTracker } from './voter-safety.js'

type PeerOptions = ChangeOptions & Pick<ResolvedPeerOptions, 'id' | 'clock' | 'protocol' | 'autopilot'>

interface AutopilotHost extends MemberHost {
  /** Autopilot sets it, and then calls `publish`. */
  autopilot: AutopilotReport | undefined
  publish(): void
  openEndpoint(endpoint: Pick<Autopilot, 'open' | 'close'>): Promise<void>
}

const CHECK_EVERY_MS_MAX = 250
const DECISIONS_KEPT = 10
const UNCONFIRMED = 'the member list is not in the log yet; peer.confirmUpgrade() puts it there'

/** The state of one leadership of this peer. */
interface Term {
  readonly epoch: number
  readonly health: MemberHealthTracker
  readonly ended: AbortController
  /** Why the last change failed, and when the next may be tried. */
  refusal?: { readonly reason: string; readonly until: number } | undefined
}

/** Does nothing without the option `autopilot`. It ends when the host begins to close. */
export function startAutopilot(host: AutopilotHost, options: PeerOptions): Promise<void> | undefined {
  return options.autopilot && host.openEndpoint(new Autopilot(host, options, options.autopilot))
}

class Autopilot {
  readonly #host: AutopilotHost
  readonly #peer: PeerOptions
  readonly #options: ResolvedAutopilot
  #report: AutopilotReport
  #term: Term | undefined
  #isChanging = false
  #cancelCheck: (() => void) | undefined
  #unlisten: (() => void) | undefined

  constructor(host: AutopilotHost, peer: PeerOptions, options: ResolvedAutopilot) {
    this.#host = host
    this.#peer = peer
    this.#options = options
    this.#report = { voters: options.voters, failuresSurvived: undefined, waiting: [], decisions: [] }
  }

  async open(): Promise<void> {
    this.#unlisten = this.#host.onChange(() => this.#check())
    this.#host.autopilot = this.#report
    this.#check()
  }

  async close(): Promise<void> {
    this.#unlisten?.()
    this.#unlisten = undefined
    this.#check()
  }

  #check(): void {
    this.#cancelCheck?.()
    const { id, clock, protocol } = this.#peer
    const { status, leadership } = this.#host.core
    const leads = this.#unlisten !== undefined && leadership !== undefined
    if (!leads || this.#term?.epoch !== status.epoch) this.#endTerm()
    if (!leads) return
    this.#term ??= {
      epoch: status.epoch,
      health: new MemberHealthTracker(id, protocol.tickMs),
      ended: new AbortController(),
    }
    this.#cancelCheck = clock.schedule(Math.min(protocol.tickMs / 2, CHECK_EVERY_MS_MAX), () => this.#check())
    const { list, appliedList, committed, serving } = status
    const [term, now] = [this.#term, clock.now()]
    const health = term.health.take({ now, members: list.members, learners: leadership.learners, committed })
    if (!serving || this.#isChanging || !sameZxid(list.version, appliedList.version)) return
    const { step, waiting, failuresSurvived } = decide({ list, leader: id, health, options: this.#options })
    // Logging the first list rules out a downgrade, so autopilot leaves that step to the operator.
    if (sameZxid(list.version, ZERO)) {
      this.#publish({ failuresSurvived, waiting: [UNCONFIRMED] })
      return
    }
    if (step === undefined) term.refusal = undefined
    this.#publish({ failuresSurvived, waiting: term.refusal === undefined ? waiting : [term.refusal.reason] })
    if (step !== undefined && now >= (term.refusal?.until ?? now)) void this.#submit(step, term)
  }

  #endTerm(): void {
    this.#term?.ended.abort()
    this.#term = undefined
    this.#publish({ failuresSurvived: undefined, waiting: [] })
  }

  async #submit({ change, reason }: Step, term: Term): Promise<void> {
    const { clock, protocol } = this.#peer
    this.#isChanging = true
    // Log the reason first, because a leader that removes itself may never get the response.
    if (!term.refusal?.reason.endsWith(reason)) this.#host.logger.info(`autopilot ${reason}`)
    try {
      await submitChange(this.#host, this.#peer, change, { signal: term.ended.signal })
      term.refusal = undefined
      this.#publish({ decisions: [...this.#report.decisions, { at: clock.wall(), reason }].slice(-DECISIONS_KEPT) })
    } catch (error) {
      if (hasCode(error, 'BAD_VERSION') || hasCode(error, 'RECONFIG_IN_PROGRESS')) {
        this.#host.logger.info('autopilot decides again: another change of the members came first')
      } else {
        const failure = `a change failed (${(error as Error).message}); it ${reason}`
        term.refusal = { reason: failure, until: clock.now() + protocol.tickMs }
      }
    }
    this.#isChanging = false
    this.#check()
  }

  #publish(changes: Partial<AutopilotReport>): void {
    const report = { ...this.#report, ...changes }
    if (JSON.stringify(report) === JSON.stringify(this.#report)) return
    for (const reason of report.waiting)
      if (!this.#report.waiting.includes(reason)) this.#host.logger.info(`autopilot waits: ${reason}`)
    this.#report = report
    this.#host.autopilot = report
    this.#host.publish()
  }
}
