/**
 * No snapshot of LevelDB stays open while its database is written (D14). Beside a snapshot, LevelDB 1.20 can split the
 * versions of a key over two tables, and later lose the newer one (google/leveldb 320 and 887).
 * `classic-level` opens a snapshot for every read, so this class replaces each of them:
 * - An iterator releases its snapshot at once. It still reads one moment, because LevelDB keeps its files.
 * - A read of single keys runs between two writes.
 * - The calls that cannot keep the rule are refused.
 */
import { InvariantViolation } from '../../../model/invariant.ts'
import { Level } from './native-level.ts'

/** The methods that `abstract-level` documents for subclasses. Its types omit them. */
interface LevelImplementation extends Level<Buffer, Buffer> {
  _iterator(options: object): unknown
  _get(key: Buffer, options: object): Promise<unknown>
  _getMany(keys: Buffer[], options: object): Promise<unknown>
}

const Base = Level as unknown as Pick<typeof Level, 'destroy'> &
  (new (
    ...given: ConstructorParameters<typeof Level>
  ) => LevelImplementation)

export class LevelWithoutSnapshots extends Base {
  /** Each write waits for this promise, and then replaces it. It stays rejected once a write has failed. */
  protected writing: Promise<void> = Promise.resolve()

  /** `keys` and `values` use it too. */
  override _iterator(options: object): unknown {
    // LevelDB needs the snapshot only to create the iterator, but `ref` would refuse each read after the close.
    const snapshot = Object.assign(super.snapshot(), { ref() {}, unref() {} })
    try {
      return super._iterator({ ...options, snapshot })
    } finally {
      void snapshot.close()
    }
  }

  override _get(key: Buffer, options: object): Promise<unknown> {
    return this.#betweenWrites(() => super._get(key, options))
  }

  override _getMany(keys: Buffer[], options: object): Promise<unknown> {
    return this.#betweenWrites(() => super._getMany(keys, options))
  }

  override snapshot = refused('an iterator')
  override clear = refused('clearSlowly')
  override has = refused('get')
  override hasMany = refused('getMany')

  #betweenWrites(read: () => Promise<unknown>): Promise<unknown> {
    const before = this.writing
    // The native part would crash on a database that was closed during the wait.
    const readIfOpen = () => (this.status === 'open' ? read() : Promise.reject(new Error('the database is closed')))
    const result = before.then(readIfOpen, readIfOpen)
    this.writing = Promise.allSettled([result]).then(() => before)
    // The failed write has reported this error, and so does each later one.
    this.writing.catch(() => {})
    return result
  }
}

function refused(instead: string): () => never {
  return () => {
    throw new InvariantViolation(`D14: this call would keep a snapshot of LevelDB open. Use ${instead}`)
  }
}
