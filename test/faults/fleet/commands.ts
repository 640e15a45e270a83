/** The commands of docs/operating/production.md that every deployment offers: metrics, status and backup. */
import { deepEqual, match } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { builtFile } from '../../support/built.ts'
import { HTTP_PORT, type Launch, processOf } from './instance.ts'
import { checkout, node, run } from './site.ts'
import type { Trial } from './trial.ts'

type Command = (words: readonly string[]) => Promise<Buffer>

/** Runs `npx vivarium` on that machine, with its variables and user. Resolves with the output. */
export async function vivarium(launch: Omit<Launch, 'command'>, words: readonly string[]): Promise<Buffer> {
  const command = [node, join(checkout, 'dist/lib/cli/main.js'), ...words]
  const { program, args, env } = processOf({ ...launch, command })
  return (await run(program, args, { cwd: '/', env, encoding: 'buffer', maxBuffer: Infinity })).stdout
}

/** Resolves with the servers that `status` lists, which must be a leader and two followers. */
export async function checkStatus(command: Command, flags: readonly string[] = []): Promise<string[]> {
  const lines = String(await command(['status', '--json', ...flags])).trim()
  const rows: { server: string; role: string }[] = lines.split('\n').map(line => JSON.parse(line))
  deepEqual(rows.map(({ role }) => role).sort(), ['follower', 'follower', 'leader'])
  return rows.map(({ server }) => server)
}

export async function checkBackup(trial: Trial, command: Command): Promise<void> {
  const file = join(trial.directory, 'shop.backup')
  writeFileSync(file, await command(['backup', '-']))
  match((await run(process.execPath, [builtFile('lib/cli/main.js'), 'verify', file])).stdout, /shop/)
}

export async function checkMetrics({ statuses }: Trial): Promise<void> {
  for (const [{ launch }, { id }] of statuses) {
    const response = await fetch(`http://${launch.machine.address}:${launch.httpPort ?? HTTP_PORT}/metrics`)
    match(await response.text(), new RegExp(`^vivarium_info\\{ensemble="shop",id="${id}"\\} 1$`, 'm'))
  }
}
