/** Spawns a user's program without a shell, and reports its exit code as a shell would. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import type { Call } from '../../command.ts'
import { exitCodeOfSignal } from '../../exit-codes.ts'

export const programExitCodes = { 126: 'COMMAND cannot be run', 127: 'COMMAND was not found' }

/** If the program cannot be started, `child` is undefined and the reason is printed. */
export function startProgram(
  { program: [name, ...words], out }: Pick<Call, 'program' | 'out'>,
  options: SpawnOptions,
): { readonly child: ChildProcess | undefined; readonly exitCode: Promise<number> } {
  let child: ChildProcess | undefined
  // `spawn` throws some errors and emits the others.
  const exitCode = new Promise<number>((resolve, reject) => {
    child = spawn(name!, words, options).on('error', reject)
    child.once('exit', (code, signal) => resolve(code ?? exitCodeOfSignal(signal!)))
  }).catch(({ code }: NodeJS.ErrnoException) => {
    const why = code === 'ENOENT' ? `${name}: command not found` : `${name} cannot be run: ${code}`
    const message = process.platform === 'win32' ? `${why}. Start a batch file, such as npm, with cmd /c` : why
    out.diagnostic({ kind: 'error', code, message }, message)
    return code === 'ENOENT' ? 127 : 126
  })
  return { child: child?.pid === undefined ? undefined : child, exitCode }
}
