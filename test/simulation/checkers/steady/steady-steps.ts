/**
 * R8: a step without housekeeping has left nothing undone. Right after it, the core gets an input that means nothing
 * and has the housekeeping. That must have no effect: no message, no new status and no other wake-up.
 * steady-steps.test.ts shows that these extra steps change no run.
 */
import type { Input, Now } from '../../../../lib/core/input.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import type { LinkId, PeerId } from '../../../../lib/model/ids.ts'
import { Violation } from '../violation.ts'

const ON_NO_LINK: Input = { kind: 'receiving', link: -1 as LinkId }

export function checkSteadyStep(peer: PeerId, core: SteppedCore, input: Input, now: Now): void {
  if (!('isSteady' in core && core.isSteady)) return
  const { zxid } = core.replica
  const undone: string[] = core.step(ON_NO_LINK, now).map(({ kind }) => kind)
  if (core.replica.zxid !== zxid) undone.push('apply')
  if (undone.length === 0) return
  const { kind } = input.kind === 'message' ? input.message : input
  throw new Violation('R8', `peer ${peer} took ${kind} without housekeeping, which would have done: ${undone}`)
}
