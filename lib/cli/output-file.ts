/** A command replaces a file only if that is one of its own outputs, or with `--force`. */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { refuse } from './command.ts'
import { unreadable } from './input.ts'

const START_BYTES = 512

export const forceFlag = { force: { help: 'replaces a file that this command has not written' } } as const

/**
 * Accepts a missing or empty file, a pipe and a device.
 *
 * @param isOwn gets the first bytes of the file
 * @example await refuseOtherFile('shop.backup', 'a backup', beginsAsBackup)
 */
export async function refuseOtherFile(file: string, kind: string, isOwn: (start: Buffer) => boolean): Promise<void> {
  // The write reports why a path cannot be used.
  const found = await stat(file).catch(() => undefined)
  if (!found?.isFile() || found.size === 0) return
  const start = await buffer(createReadStream(file, { end: START_BYTES - 1 })).catch(error => {
    throw unreadable(file, error)
  })
  if (!isOwn(start)) refuse(`${file} exists, and is not ${kind}. Name another file, or replace it with --force`)
}
