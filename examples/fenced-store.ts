// A store that refuses former lock holders. Two processes write a report under one lock. The first one stalls after it
// has checked its lease, for longer than its session lives. Its write arrives when the lock has another holder.
import { Lock } from 'vivarium/recipes'
import { openEnsemble } from 'vivarium/testing'

// In SQL: UPDATE reports SET text = $1, fence = $2 WHERE id = $3 AND fence <= $2
class FencedStore {
  #text = ''
  #fence = 0

  write(text = '', fence = 0) {
    if (fence < this.#fence) return console.log(`refused: ${text}`)
    this.#text = text
    this.#fence = fence
    console.log(`written: ${this.#text}`)
  }
}

const store = new FencedStore()
const ensemble = await openEnsemble(3, { seed: 1 }) // three members on virtual time, so that nothing here takes long

const first = await new Lock(await ensemble.client(1), '/locks/report').acquire()
first.signal.throwIfAborted() // it holds the lock
const inFlight = new Promise(arrived => ensemble.clockOf(1).schedule(5, () => arrived('by the first holder')))
ensemble.pause(1) // as a garbage collection does, or a blocked event loop

const second = await new Lock(await ensemble.client(2), '/locks/report').acquire()
store.write('by the second holder', second.fence)

ensemble.resume(1)
store.write(String(await ensemble.run(inFlight)), first.fence)
console.log('the first holder knows:', first.signal.aborted)
await ensemble.close()
