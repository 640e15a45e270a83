/** `vivarium schedule trigger`. */
import { hasCode, type ZooKeeperError } from '../../../model/errors.ts'
import { command, PATH, subcommand } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'

export const scheduleTrigger = command({
  name: 'schedule',
  summary: 'asks for one run of a schedule now, in the process that leads',
  details:
    'If the job is running, one further run follows. Only --wait waits for that run, for as long as it takes.\n' +
    'Ctrl-C ends the wait, and the run is still made.',
  operands: [subcommand('trigger'), PATH],
  flags: { wait: { help: 'ends with the run, and fails with its error' }, ...serverFlags },
  writes: true,
  examples: ['vivarium schedule trigger /schedules/report', 'vivarium schedule trigger /schedules/report --wait'],
  exitCodes: {
    1: 'with --wait, the run has failed or was interrupted',
    6: 'no process runs the job, or it is switched off',
    76: 'the run may have been made, and its outcome is unknown',
  },
  async run({ operands, flags: { wait }, connect, out, signal }) {
    const path = operands[1]!
    const { requestRun } = await import('../../../recipes/schedule/schedule-trigger.ts')
    // A wait may outlast a session.
    const zk = await connect(wait ? { onExpiry: 'renew' } : {})
    try {
      const run = await requestRun({ zk, path }, { wait, signal })
      const what = run ? `is done. It took ${Number(run.ended) - Number(run.began)} ms on ${run.by}` : 'is triggered'
      out.result({ path, triggered: true, ...run }, `a run of ${path} ${what}`)
      return 0
    } catch (error) {
      if (!hasCode(error, 'JOB_FAILED')) throw error
      // Its `outcome` would give the exit code of a write without an answer.
      const { code, message } = error as ZooKeeperError
      out.diagnostic({ kind: 'error', code, message, path }, message)
      return 1
    }
  },
})
