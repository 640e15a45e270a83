/**
 * Emulates persistent watches: reads each watched znode with a one-shot watch, and again whenever that watch fires.
 *
 * - Events are the differences between two reads. No lasting change is missed, but several may be coalesced.
 * - The caller lets each call finish before the next.
 * - The server keeps a removed watch until it fires.
 */

import type { AddWatchMode, ClientRequest } from '../../../model/messages/request.ts'
import type { WatchEvent, WatchEventType } from '../../../model/messages/watch-event.ts'
import { joinPath, parentOf } from '../../../model/tree/path.ts'
import type { Stat } from '../../../model/tree/znode.ts'
import { compareZxid, isAfter, sameZxid, ZERO } from '../../../model/zxid.ts'
import type { Answer } from '../wire-connection.ts'

type Emit = (event: WatchEvent) => void

interface Reading {
  readonly path: string
  /** Undefined for a missing znode. */
  readonly stat: Stat | undefined
  readonly children: readonly string[]
}

export class OneShotWatches {
  readonly #request: (request: ClientRequest) => Promise<Answer>
  readonly #wanted: Record<AddWatchMode, Set<string>> = { persistent: new Set(), persistentRecursive: new Set() }
  readonly #readings = new Map<string, Reading>()

  constructor(request: (request: ClientRequest) => Promise<Answer>) {
    this.#request = request
  }

  async add(paths: readonly string[], mode: AddWatchMode): Promise<void> {
    for (const path of paths) this.#wanted[mode].add(path)
    await Promise.all(paths.map(path => this.#begin(path)))
  }

  remove(path: string, mode: AddWatchMode): void {
    this.#wanted[mode].delete(path)
    for (const each of mode === 'persistent' ? [path] : this.#readings.keys())
      if (!this.#isNamed(each) && !this.#isInSubtree(each)) this.#readings.delete(each)
  }

  async fired({ type, path }: WatchEvent, emit: Emit): Promise<void> {
    const before = this.#readings.get(path)
    if (before !== undefined) await this.#compare(before.stat, await this.#read(path), emit, type === 'created')
  }

  async #begin(path: string): Promise<void> {
    const { children } = this.#readings.get(path) ?? (await this.#read(path))
    if (this.#isInSubtree(path)) await Promise.all(children.map(name => this.#begin(joinPath(path, name))))
  }

  /** @param wasThere the znode existed at some time since the last read, even if it is deleted by now */
  async #compare(
    before: Stat | undefined,
    { path, stat, children }: Reading,
    emit: Emit,
    wasThere: boolean,
  ): Promise<void> {
    const emitAll = (...types: WatchEventType[]): void => {
      for (const type of types) emit({ type, path, zxid: undefined })
    }
    if (stat === undefined) {
      if (before?.numChildren) emitAll('childrenChanged')
      if (before !== undefined) emitAll('deleted')
      else if (wasThere) emitAll('created', 'deleted')
      return
    }
    if (before === undefined) emitAll('created')
    else if (!sameZxid(before.czxid, stat.czxid)) emitAll('deleted', 'created')
    const last = before && sameZxid(before.czxid, stat.czxid) ? before : { mzxid: stat.czxid, pzxid: stat.czxid }
    const changes: WatchEventType[] = []
    if (!sameZxid(last.mzxid, stat.mzxid)) changes.push('dataChanged')
    if (!sameZxid(last.pzxid, stat.pzxid)) changes.push('childrenChanged')
    emitAll(...(isAfter(stat.mzxid, stat.pzxid) ? changes.reverse() : changes))
    if (!this.#isInSubtree(path)) return
    const added = children.map(name => joinPath(path, name)).filter(child => !this.#readings.has(child))
    // The server lists children in any order. A queue relies on the order of their creation.
    const readings = await Promise.all(added.sort().map(child => this.#read(child)))
    readings.sort((a, b) => compareZxid(a.stat?.czxid ?? ZERO, b.stat?.czxid ?? ZERO))
    await Promise.all(readings.map(reading => this.#compare(undefined, reading, emit, true)))
  }

  /**
   * Returns the Stat of the later response, when both watches are set. Only `exists` watches a missing znode, and the
   * server would keep that watch forever. So `exists` is used only where no parent's watch reports the creation.
   */
  async #read(path: string): Promise<Reading> {
    const isNamed = this.#isNamed(path)
    const [own, listed] = await Promise.all([
      this.#request({ kind: isNamed ? 'exists' : 'getData', path, watch: true }),
      this.#request({ kind: 'getChildren', path, watch: true }),
    ])
    let reading: Reading = { path, stat: undefined, children: [] }
    if ('stat' in own)
      reading = listed.kind === 'children' ? { ...listed, path } : { path, stat: own.stat, children: [] }
    if (reading.stat !== undefined || isNamed) this.#readings.set(path, reading)
    else this.#readings.delete(path)
    return reading
  }

  #isNamed(path: string): boolean {
    return this.#wanted.persistent.has(path) || this.#wanted.persistentRecursive.has(path)
  }

  #isInSubtree(path: string): boolean {
    return this.#wanted.persistentRecursive.has(path) || (path !== '/' && this.#isInSubtree(parentOf(path)))
  }
}
