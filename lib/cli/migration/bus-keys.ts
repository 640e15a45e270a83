/** A copy takes no key of a bus along. A client of the target could use it to take part in the bus of the source. */
import { randomBytes } from 'node:crypto'
import { parseAs } from '../../model/members/member-list.ts'
import { BUS_KEY, BUS_KEY_ACCESS, BUS_KEY_BYTES, isKeyAccess } from '../../model/messages/fleet-secrets.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { noteOn, type TreeCopy, type Znodes } from './tree-copy.ts'

/** @param present the znodes of the target. A key that it has stays, so a repeated import changes nothing. */
export function withOwnBusKeys(copy: TreeCopy, present: Znodes = new Map()): TreeCopy {
  const buses: string[] = []
  for (const [path, { data }] of copy.znodes) {
    if (!path.endsWith(`/${BUS_KEY_ACCESS}`) || !copy.znodes.has(joinPath(parentOf(path), BUS_KEY))) continue
    if (parseAs(isKeyAccess, new TextDecoder().decode(bytesOfData(data) ?? undefined))) buses.push(parentOf(path))
  }
  if (buses.length === 0) return copy
  const znodes = new Map(copy.znodes)
  for (const bus of buses)
    for (const name of [BUS_KEY, BUS_KEY_ACCESS]) {
      const path = joinPath(bus, name)
      const znode = znodes.get(path)!
      const data = name === BUS_KEY ? Buffer.from(randomBytes(BUS_KEY_BYTES).toString('hex')) : znode.data
      znodes.set(path, { ...znode, data: present.get(path)?.data ?? data })
    }
  return {
    ...copy,
    znodes,
    notes: [...copy.notes, ...noteOn('these buses have a key of their own in the target', buses)],
  }
}
