/**
 * Question: the README's second table. On one host a message costs almost nothing, which favours a product with little
 * work for each call. Here every packet between the processes of every product is delayed.
 */
import { fork, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { chmod } from 'node:fs/promises'
import { join } from 'node:path'
import { namespacesMissing, unshare } from '../../../test/faults/network/namespaces.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../../processes.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import type { RoundTripJob, RoundTripMessage } from './round-trip-program.ts'

const PROGRAM = join(import.meta.dirname, 'round-trip-program.js')

export const roundTrip: FreshQuestion = {
  name: 'round-trip',
  title: 'How fast are writes, reads, settings, locks and queues at a round trip of 2 ms?',
  byDefault: true,
  absent: () => [whyNot()].flatMap(why => (why === undefined ? [] : `the round trip of 2 ms is left out: ${why}`)),
  async askFresh({ progress, elections, lineUp, former: _, ...options }) {
    if (whyNot() !== undefined) return []
    // The program cannot remove its data when it is killed. PostgreSQL's user must be able to pass through.
    const folder = await temporaryFolder()
    await chmod(folder, 0o711)
    const child = fork(PROGRAM, [JSON.stringify(options satisfies RoundTripJob)], {
      ...OWN_GROUP,
      execPath: 'unshare',
      execArgv: [...unshare, process.execPath],
      env: { ...process.env, TMPDIR: folder },
      stdio: ['pipe', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced',
    })
    let figures: readonly Figure[] | undefined
    owned(child).on('message', (message: RoundTripMessage) => {
      if (message.kind === 'figures') figures = message.figures
      else if (message.kind === 'progress') progress(message.text)
      else if (message.kind === 'election') elections.report(message.text)
      else lineUp?.[message.kind].add(message.text)
    })
    const [code] = await once(child, 'close')
    await removeFolder(folder)
    if (figures === undefined) throw new Error(`the measurements at a round trip of 2 ms ended with exit code ${code}`)
    return figures
  },
}

function whyNot(): string | undefined {
  // In a user namespace, PostgreSQL could not leave the user root.
  if (process.getuid?.() !== 0) return 'it needs root'
  if (!existsSync('/dev/net/tun')) return 'there is no /dev/net/tun'
  return spawnSync('cc', ['--version']).error === undefined ? namespacesMissing() : 'it needs a C compiler'
}
