/** `vivarium backup --salvage` finds a backup without the index. A `Store` cannot list, so the operator does. */

import { mergeLayers } from '../../fleet/store/uploads/backup-layers.ts'
import { beginsAsBackup } from '../../host/backup/backup-header.ts'
import { readBackup } from '../../host/backup/read-backup.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { compareZxid, formatZxid, isAfter, later, ZERO, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import { partName } from '../../store/backup-index.ts'
import { beforeAppendix, concatenated, fromParts } from '../../store/backup-parts.ts'
import type { EncryptedStore } from '../../store/encrypted-store.ts'
import { type FoundFrames, findFrames, withoutGap } from '../../store/journal/frames.ts'
import { framesOf } from '../../store/journal/journal-rows.ts'
import { framesInRows, layerOfFrame } from '../../store/journal/stored-journal.ts'
import type { Call } from '../command.ts'
import { readLines } from '../input.ts'

type Layers = AsyncIterable<Uint8Array>[]

/**
 * The newest intact base, and the later changes and frames that fit it.
 * Rejects with NO_NODE if the listing has no such base.
 */
export async function salvageLayers(
  call: Omit<Call, 'flags'>,
  objects: EncryptedStore,
  listing: string,
): Promise<Layers> {
  const names = (await readLines(call, listing)).join(' ').matchAll(/backup-(\d+)-0\b/g)
  const ids = new Set([...names].map(([, id]) => Number(id)))
  const journals: FoundFrames[] = []
  for (const id of ids) {
    const { bytes, key } = (await objects.readInPlace(partName(id, 0), call.signal)) ?? {}
    const range = framesOf(id, ZERO)
    // No object has the name at which the range begins.
    const rows = objects.traits.rows && (await objects.readWithRows(range.after, range, call.signal)).rows
    const found = rows?.length ? framesInRows(rows, key, ZERO) : key && findFrames(bytes!, key, ZERO)
    if (!found?.frames.length) continue
    journals.push(found)
    ids.delete(id)
  }
  const changes: Layers = []
  for (const id of [...ids].sort((one, other) => other - one)) {
    const bytes = await concatenated(beforeAppendix(fromParts(partsOf(objects, id, call.signal)))).catch(error => {
      if (!hasCode(error, 'STORE_DAMAGED')) throw error
      call.out.warn(error.message)
    })
    if (!bytes?.length) continue
    const layer = {
      async *[Symbol.asyncIterator]() {
        yield bytes
      },
    }
    if (beginsAsBackup(bytes)) {
      const layers = await withFitting(layer, changes)
      if (layers !== undefined) return withFrames(call, layers, journals)
    } else changes.unshift(layer)
  }
  throw new ZooKeeperError('NO_NODE', 'the listing names no intact base in this store. Its names are like backup-ID-0')
}

async function* partsOf(objects: EncryptedStore, id: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for (let number = 0; ; number++) {
    const part = await objects.read(partName(id, number), signal)
    if (part === undefined) return
    yield part.data
  }
}

/** An upload may be unfinished, or belong to an older backup. Undefined if the base is unfinished. */
async function withFitting(base: Layers[number], changes: Layers): Promise<Layers | undefined> {
  const layers = [base]
  let last = await zxidOf(layers)
  if (last === undefined) return undefined
  for (const layer of changes) {
    const next = await zxidOf([...layers, layer])
    if (next === undefined || !isAfter(next, last)) continue
    layers.push(layer)
    last = next
  }
  return layers
}

/** The lost index had the small changes, which may fill a gap. The frames after a gap may still rewrite them all. */
async function withFrames(
  call: Omit<Call, 'flags'>,
  layers: Layers,
  journals: readonly FoundFrames[],
): Promise<Layers> {
  if (journals.length === 0) return layers
  const from = (await zxidOf(layers))!
  const frames = journals.flatMap(each => each.frames).filter(({ zxid }) => isAfter(zxid, from))
  frames.sort((one, other) => compareZxid(one.zxid, other.zxid))
  const reached = [from, ...journals.map(each => each.reached), ...frames.map(each => each.zxid)].reduce(later)
  for (const chosen of [frames, withoutGap(frames, from), []]) {
    const all = [...layers, ...chosen.map(layerOfFrame)]
    const zxid = await zxidOf(all)
    if (zxid === undefined) continue
    if (isAfter(reached, zxid))
      call.out.warn(`the writes after ${formatZxid(zxid)} are lost. The store had them up to ${formatZxid(reached)}`)
    return all
  }
  return layers
}

/** Undefined unless they add up to a tree with the right digest. */
async function zxidOf(layers: Layers): Promise<Zxid | undefined> {
  try {
    return zxidFromBigint((await readBackup(mergeLayers(layers), undefined)).zxid)
  } catch (error) {
    if (!(error instanceof ZooKeeperError) || hasCode(error, 'DATA_TOO_NEW')) throw error
    return undefined
  }
}
