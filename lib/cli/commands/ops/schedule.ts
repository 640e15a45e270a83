/** `vivarium schedule trigger`. */
import { command, PATH, subcommand } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'

export const scheduleTrigger = command({
  name: 'schedule',
  summary: 'asks for one run of a schedule now, in the process that leads',
  details: 'It does not wait for the run. If the job is running, one further run follows.',
  operands: [subcommand('trigger'), PATH],
  flags: serverFlags,
  writes: true,
  examples: ['vivarium schedule trigger /schedules/report'],
  exitCodes: { 6: 'no process runs the job, it is switched off, or its leader has vivarium 0.13' },
  async run({ operands, connect, out, signal }) {
    const path = operands[1]!
    const { requestRun } = await import('../../../recipes/schedule/schedule-trigger.ts')
    await requestRun({ zk: await connect(), path }, { signal })
    out.result({ path, triggered: true }, `a run of ${path} is triggered`)
  },
})
