/** Snapshots of the volume of a simulated machine. */
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'

/** Resolves with the function that puts the snapshot back. The machine must be down for both. */
export async function snapshotOf(machine: VirtualPeer, target = machine): Promise<() => Promise<void>> {
  const { disk } = machine
  const { identity, epochs, suffix } = await disk.open()
  const [checkpoint, notes, chunks] = [await disk.store.readSnapshot(), [...disk.notes], [] as Uint8Array[]]
  for await (const chunk of checkpoint.chunks) chunks.push(chunk)
  await checkpoint.close()
  await disk.store.close()
  return async () => {
    const { disk } = target
    disk.wipe()
    disk.location({ alive: true } as VirtualProcess, false).storage(identity.peer, identity.incarnation)
    await disk.open()
    if (checkpoint.zxid.epoch > 0) {
      const installer = await disk.store.installSnapshot(checkpoint)
      for (const chunk of chunks) await installer.write(chunk)
      await installer.finish()
    }
    if (suffix.length > 0) await disk.store.append([...suffix])
    await disk.store.saveEpochs(epochs)
    await disk.store.close()
    for (const [name, text] of notes) disk.notes.set(name, text)
  }
}
