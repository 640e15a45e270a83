/** ZooKeeper's shell, zkCli.sh, driven through its standard input. */
import { existsSync } from 'node:fs'
import { RunningProgram } from '../../../support/running-program.ts'
import { ZOOKEEPER_JARS } from '../java.ts'

const SCRIPT = '/usr/share/zookeeper/bin/zkCli.sh'
/** Without a terminal there is no prompt. The output of this local command takes its place. */
const PROMPT = { command: 'printwatches', answer: /^printwatches is o/ }
/** Events of watches, and what follows the prompt after `close`. */
const NO_ANSWER = /^(WATCHER::|WatchedEvent .*|Not connected|)$/

export function zkCliAbsence(): string | undefined {
  return existsSync(SCRIPT) ? undefined : `${SCRIPT} is not there: apt-get install zookeeper`
}

export class ZkCli extends RunningProgram {
  constructor(hosts: string, jvmFlags: readonly string[]) {
    // One pipe keeps answers and errors in order.
    super('sh', ['-c', 'exec "$0" "$@" 2>&1', SCRIPT, '-server', hosts, '-timeout', '60000'], {
      cwd: '.',
      env: { CLIENT_JVMFLAGS: [...jvmFlags, '-cp', ZOOKEEPER_JARS.join(':')].join(' ') },
      input: true,
      lineWaitMs: 90_000,
    })
  }

  /** Waits for the session, and for the end of the welcome text. */
  async connected(): Promise<void> {
    await this.line(/state:SyncConnected/)
    await this.ask('')
  }

  /** Resolves with what the command prints, without the events of watches. */
  async ask(command: string): Promise<string> {
    const from = this.lines.length
    this.type(`${command}\n${PROMPT.command}`)
    await this.line(PROMPT.answer, from)
    const printed = this.lines.slice(from).filter(line => !NO_ANSWER.test(line))
    const end = printed.findIndex(line => PROMPT.answer.test(line))
    return printed.slice(0, end).join('\n')
  }
}
