/**
 * Builds a new data directory in `recovering/`, beside the old contents, then swaps them.
 * - Until the old `identity` is moved away, the old contents are unchanged, and a peer starts from them.
 * - From then on no peer starts or repairs, because there is no `identity`. The new one is moved in last.
 * - Each move is synced before the next. An interrupted replacement resumes from its plan and skips finished moves.
 * - The caller holds the directory's lock (offline-directory.ts), which is not moved.
 * docs/internals/format.md "Recovery".
 */

import { mkdir, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from '../../../model/codec/checksum.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { hasEntry, move, removeFolder, syncDirectory, writeAtomically } from '../../../platform/files/durable-file.ts'
import { METADATA_FILES, RECOVERING } from '../directory/own-directory.ts'

/** In `recovering/`: the plan, written when the new directory is complete. */
const PLAN = 'plan'
/** In `recovering/`: the new data directory. */
const NEW = 'new'
/** A text file for operators, with one record per replacement: user, old and new data, and reason. */
export const RECORDS = 'recovered'
/** The name prefix of the folder that keeps the old contents. They are moved there, not copied. */
export const BACKUP_PREFIX = 'before-recovery-'
/** Replaced by the new directory's. `identity` follows last. */
const REPLACED = ['mark', 'log', 'tree'] as const
const LEFT_BEHIND = ['damaged', 'discarded', 'owner', 'first-start', 'identity.new', ...METADATA_FILES] as const

export interface ReplacementPlan {
  /** The ensemble of the new directory. */
  readonly ensemble: string
  readonly incarnation: string
  /** The zxid after which the operator accepts loss, as given in the command. */
  readonly acceptLossAfter: string
  /** The folder that keeps the old contents. */
  readonly backup: string
  /** The text to add to `recovered`. */
  readonly record: string
}

export class Replacement {
  readonly #location: string

  private constructor(location: string) {
    this.#location = location
  }

  /** The plan of an interrupted replacement, if it got that far. `swapBegun`: the old identity has been moved away. */
  static async find(location: string): Promise<{ plan: ReplacementPlan; swapBegun: boolean } | undefined> {
    const names = await readdir(location)
    if (!names.includes(RECOVERING)) return undefined
    if (!(await hasEntry(path.join(location, RECOVERING), PLAN))) return undefined
    const plan = decodePlan(await readFile(path.join(location, RECOVERING, PLAN), 'utf8'))
    return { plan, swapBegun: !names.includes('identity') }
  }

  /** `fromScratch` deletes what an interrupted replacement has built but not moved into place. */
  static async begin(location: string, fromScratch: boolean): Promise<Replacement> {
    const recovering = path.join(location, RECOVERING)
    if (fromScratch) await removeFolder(recovering)
    await mkdir(recovering, { mode: 0o700, recursive: true })
    await syncDirectory(location)
    return new Replacement(location)
  }

  /** The path at which the caller builds the new data directory. */
  get newDirectory(): string {
    return path.join(this.#location, RECOVERING, NEW)
  }

  /** Called when the new directory is complete and synced. Writes the plan. */
  async ready(plan: ReplacementPlan): Promise<void> {
    await syncDirectory(this.newDirectory)
    await syncDirectory(path.join(this.#location, RECOVERING))
    await writeAtomically(path.join(this.#location, RECOVERING, PLAN), Buffer.from(encodePlan(plan)))
  }

  /** Moves the new contents into place. Continues an interrupted replacement. */
  async carryOut({ backup, record }: ReplacementPlan): Promise<void> {
    const location = this.#location
    const old = path.join(location, backup)
    await mkdir(old, { mode: 0o700, recursive: true })
    await syncDirectory(location)
    const made = async () => readdir(this.newDirectory)
    if ((await made()).includes('identity')) await move(location, 'identity', old)
    for (const name of LEFT_BEHIND) await move(location, name, old)
    for (const name of REPLACED) {
      // If `new/` does not have it, it has been moved already.
      if (!(await made()).includes(name)) continue
      await move(location, name, old)
      await move(this.newDirectory, name, location)
    }
    await this.#addRecord(record)
    await move(this.newDirectory, 'identity', location)
    await this.abandon()
  }

  /** Deletes `recovering/`. Once the new identity is in place, nothing of value is left there. */
  async abandon(): Promise<void> {
    await removeFolder(path.join(this.#location, RECOVERING))
    await syncDirectory(this.#location)
  }

  async #addRecord(record: string): Promise<void> {
    const file = path.join(this.#location, RECORDS)
    const before = (await hasEntry(this.#location, RECORDS)) ? await readFile(file, 'utf8') : ''
    if (before.endsWith(record)) return
    await writeAtomically(file, Buffer.from(before === '' ? record : `${before}\n${record}`))
  }
}

/** The name of a folder for old contents that `location` does not have yet. */
export async function unusedBackupName(location: string, suffix: string): Promise<string> {
  const taken = new Set(await readdir(location))
  let unused = `${BACKUP_PREFIX}${suffix}`
  for (let count = 2; taken.has(unused); count++) unused = `${BACKUP_PREFIX}${suffix}-${count}`
  return unused
}

function encodePlan(plan: ReplacementPlan): string {
  const text = JSON.stringify(plan)
  return `${text}\n${crc32(Buffer.from(text))}\n`
}

function decodePlan(text: string): ReplacementPlan {
  const [json, checksum] = text.split('\n')
  if (checksum !== String(crc32(Buffer.from(json!)))) {
    const where = `its parts are in ${RECOVERING}/${NEW}, what it replaces in ${BACKUP_PREFIX}…`
    throw new ZooKeeperError('DATA_CORRUPT', `the plan of an interrupted recovery is damaged: ${where}`)
  }
  return JSON.parse(json!) as ReplacementPlan
}
