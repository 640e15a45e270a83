/** Runs a program as in an image without `/bin/sh`. The shell is hidden only in a mount namespace of that program. */
import { spawnSync } from 'node:child_process'

/** The words before those of the program, which keeps the process id. */
export const WITHOUT_SHELL = [
  'unshare',
  ...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']),
  ...['--mount', '--propagation', 'private'],
  ...['sh', '-ec', 'mount --bind /dev/null /bin/sh; exec "$@"', 'sh'],
] as const

/** The reason; undefined if `WITHOUT_SHELL` works here. */
export function shellCannotBeHidden(): string | undefined {
  const [program, ...words] = WITHOUT_SHELL
  const { error, status, stderr } = spawnSync(program, [...words, 'true'], { encoding: 'utf8' })
  if (error !== undefined) return 'unshare is not installed'
  return status === 0 ? undefined : `mount namespaces are not permitted here: ${stderr.trim()}`
}
