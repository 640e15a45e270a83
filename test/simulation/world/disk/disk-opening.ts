/**
 * Opens a simulated disk as a store does, in the order of storage/level/level-components.ts: identity, watermark, epochs,
 * tree, log.
 * - It returns only reliable data, or throws.
 * - DATA_CORRUPT is `repairable` if identity and epochs are certain: then other members can restore what is lost.
 * - It only reads. simulated-disk.ts acts on the result.
 * - storage/log-validator.ts validates the log, as in the product.
 */
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { Epochs, HistorySummary } from '../../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { formatZxid, isAfter, type Zxid } from '../../../../lib/model/zxid.ts'
import { epochsError, LogValidator } from '../../../../lib/storage/log-validator.ts'
import type { Checkpoint, DiskContent } from './disk-content.ts'
import { type DiskFlaws, readTree } from './disk-flaws.ts'

export interface Opened {
  readonly epochs: Epochs
  readonly checkpoint: Checkpoint
  readonly suffix: readonly Proposal[]
  readonly history: HistorySummary
  /** The torn entries after it are cut. */
  readonly last: Zxid
}

export class DiskOpening {
  readonly #content: DiskContent
  readonly #flaws: DiskFlaws

  constructor(content: DiskContent, flaws: DiskFlaws) {
    this.#content = content
    this.#flaws = flaws
  }

  open(): Opened {
    const { mark: file, base } = this.#content
    if (!this.#isOwn()) throw corrupt('identity: it is damaged, so the owner of these data is unknown')
    for (const name of ['mark', 'log', 'tree'] as const) this.#requireThere(name)
    const mark = file.read()
    if (mark === undefined) throw corrupt('mark: both halves are damaged')
    const epochs = this.#epochs(mark.epochs)
    const checkpoint = this.#read('tree', () => readTree(this.#content, this.#flaws))
    if (mark.generation > checkpoint.generation) throw corrupt('tree: an installed snapshot is lost')
    if (isAfter(base, checkpoint.zxid))
      throw corrupt(`log: it begins only behind ${formatZxid(base)}: a checkpoint is lost`)
    const counts = mark.generation === checkpoint.generation && isAfter(mark.zxid, checkpoint.zxid)
    const validator = new LogValidator({
      base,
      checkpoint: checkpoint.zxid,
      required: counts ? mark.zxid : checkpoint.zxid,
    })
    this.#readLog(validator)
    if (validator.damage !== undefined) throw corrupt(`log: ${validator.damage}`)
    const { suffix, history, last } = validator
    return { epochs, checkpoint, suffix, history, last }
  }

  /** Whether a new log and tree may replace these: the identity and the promised epochs are certain. */
  get repairable(): boolean {
    return this.#isOwn() && !this.#flaws.missing.has('mark') && this.#content.mark.intact
  }

  #isOwn(): boolean {
    return this.#flaws.identity === undefined
  }

  /** D8: a part that existed once is never created again. */
  #requireThere(name: 'mark' | 'log' | 'tree'): void {
    if (this.#flaws.missing.has(name)) throw corrupt(`${name}: it is missing, though this directory has been in use`)
  }

  #epochs(marked: Epochs): Epochs {
    const { epochs: flaw } = this.#flaws
    const found = flaw === undefined ? this.#content.epochs : this.#read('epochs', () => flaw.found?.read())
    if (found === undefined) throw corrupt('epochs: they are missing')
    const wrong = epochsError(found, marked)
    if (wrong !== undefined) throw corrupt(`epochs: the record ${wrong}`)
    return found
  }

  /** Reads the entries in the order of their keys, as LevelDB lists them. */
  #readLog(validator: LogValidator): void {
    for (const entry of this.#content.entries) {
      const found = this.#flaws.entry(entry)
      if (found === undefined) continue
      validator.take(entry.zxid, this.#group(found))
    }
    if (this.#flaws.tornTail) validator.take(this.#content.last, 'torn')
  }

  #group(found: { read(): Proposal }): readonly Proposal[] | string {
    try {
      return [found.read()]
    } catch (error) {
      return error instanceof Error ? error.message : String(error)
    }
  }

  #read<T>(what: string, read: () => T): T {
    try {
      return read()
    } catch (error) {
      throw corrupt(`${what}: ${error instanceof Error ? error.message : String(error)}`)
    }
  }
}

export function corrupt(why: string): ZooKeeperError {
  return new ZooKeeperError('DATA_CORRUPT', why)
}
