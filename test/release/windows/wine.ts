/** A new Windows 10 of Wine in a temporary folder. When this process exits, it ends the processes of that folder. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { temporaryFolder } from '../../support/temporary-folders.ts'

/** Each Node.js loads this file from the top of drive C. */
export const PRELOAD = 'older-node.cjs'

export class Wine {
  readonly #folder = temporaryFolder()
  readonly driveC = join(this.#folder, 'prefix', 'drive_c')
  readonly #env = {
    ...process.env,
    WINEPREFIX: join(this.#folder, 'prefix'),
    WINEDEBUG: '-all',
    // No downloads of Mono and Gecko, no menu entries in the home folder, and no debugger that waits after a crash.
    // Without the mount manager, `stat` is three times as fast.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe,winedbg.exe,mountmgr.sys=',
    // Resolving the real path of each module would take most of the time of a start.
    NODE_OPTIONS: `--preserve-symlinks --require C:/${PRELOAD}`,
    // Wine takes the encoding of file names from the locale.
    LC_ALL: 'C.UTF-8',
    // Wine would ask this machine's print server for its printers.
    CUPS_SERVER: join(this.#folder, 'no-print-server'),
    DISPLAY: undefined,
  }

  static async start(): Promise<Wine> {
    if (spawnSync('wine', ['--version']).status !== 0) throw new Error('Wine is missing. On Debian: .ci/install wine')
    const wine = new Wine()
    process.prependOnceListener('exit', () => spawnSync('wineserver', ['--kill'], { env: wine.#env }))
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
    // Node.js refuses to start on the version of Windows that Wine reports by default.
    const code = await wine.run('winecfg', ['-v', 'win10'], tmpdir())
    if (code !== 0) throw new Error(`winecfg ended with ${code}`)
    return wine
  }

  /** Prints the program's output when it has ended, and resolves with its exit code. */
  async run(program: string, args: readonly string[], cwd: string): Promise<number> {
    // Node.js under Wine cannot write to a pipe of Linux.
    const file = join(this.#folder, 'output')
    const output = openSync(file, 'w')
    const child = spawn('wine', [program, ...args], { cwd, env: this.#env, stdio: ['ignore', output, output] })
    const [code] = await once(child, 'exit').finally(() => closeSync(output))
    process.stdout.write(readFileSync(file))
    return code ?? 1
  }
}
