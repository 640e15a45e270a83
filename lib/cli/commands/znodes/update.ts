/** `vivarium update`: compare-and-set with a program as the update function. */
import type { ChildProcess } from 'node:child_process'
import { unmarkChanges } from '../../../client/values/default-marks.ts'
import { command, PATH, refuse } from '../../command.ts'
import { readAll } from '../../input.ts'
import { serverFlags } from '../../server-flags.ts'
import { programExitCodes, startProgram } from './child-program.ts'
import { emptyFlag, valueFields } from './znode-value.ts'

export const update = command({
  name: 'update',
  writes: true,
  summary: 'pipes the value of a znode through a command, and writes the result',
  details: `If another client writes meanwhile, COMMAND runs again, until --timeout.
If COMMAND fails, nothing is written, and its exit code is passed on. An empty output is refused.`,
  operands: [PATH],
  runsProgram: true,
  flags: { ...emptyFlag, ...serverFlags },
  examples: ["vivarium update /config/limits -- jq -c '.burst += 10'"],
  exitCodes: { 2: 'the znode does not exist', ...programExitCodes },
  async run(call) {
    const { operands, env, out, signal } = call
    const path = operands[0]!
    let running: ChildProcess | undefined
    let failure = 0
    const filtered = async (value: Uint8Array | undefined): Promise<Uint8Array | undefined> => {
      const { child, exitCode } = startProgram(call, { stdio: ['pipe', 'pipe', 'inherit'], env })
      running = child
      // A program may end without reading its input.
      child?.stdin?.on('error', () => undefined).end(value)
      const result = child && (await readAll(child.stdout!, 'the output of the command'))
      failure = await exitCode
      if (failure !== 0) throw new Error(`the command has ended with ${failure}, so ${path} stays as it is`)
      // `jq` prints nothing for a filter that selects nothing, and a program that edits a file in place prints nothing.
      if (isBlank(result) && !isBlank(value) && !call.flags['allow-empty'])
        refuse(`the command has printed nothing, so ${path} stays as it is. --allow-empty stores that`)
      return result && unmarkChanges(value, result)
    }
    try {
      const { value, stat } = await (await call.connect()).update(path, filtered, { signal })
      out.result({ path, ...valueFields(value), stat })
    } catch (error) {
      if (failure === 0) throw error
      out.diagnostic({ kind: 'failed', path, exitCode: failure }, (error as Error).message)
    } finally {
      running?.kill('SIGKILL')
      running?.stdout?.destroy()
    }
    return failure
  },
})

function isBlank(bytes: Uint8Array | undefined): boolean {
  return new TextDecoder().decode(bytes).trim() === ''
}
