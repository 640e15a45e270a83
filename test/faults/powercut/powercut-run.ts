/**
 * One run. In each round a process works with a store and is recorded. The power is cut at many points, and each image
 * is opened and compared. The next round continues with one of the images, so that the recovery and the work after it
 * are cut too. Violations:
 * - An image opens without something acknowledged, or with something never written.
 * - An image is refused. This is allowed only if names were kept in no order, which no journalling file system does.
 */

import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { bundled } from '../../support/children.ts'
import { removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { FaultRandom } from '../fault-random.ts'
import { DiskModel, dataModes, type NameMode } from './disk-model.ts'
import { readImage, writeImage } from './image-files.ts'
import type { Mutant } from './mutants.ts'
import { makePlan } from './plan.ts'
import { type Operation, readTrace, record } from './trace.ts'
import { type Verdict, verifyImage } from './verify.ts'
import type { WorkloadPlan } from './workload.ts'
import { after, NEW_WORLD, type Step, type Turn, type World } from './world.ts'

export interface PowerCutOptions {
  readonly cuts: number
  readonly seed: number
  readonly mutant?: Mutant | undefined
  readonly say: (line: string) => void
  /** By default a sixth of `cuts`, but at least 15. */
  readonly cutsPerRound?: number
  readonly turnsPerRound?: number
}

export interface PowerCutResult {
  readonly violations: readonly string[]
  readonly cuts: number
  readonly verdicts: Readonly<Record<Verdict['kind'], number>>
  /** Images that were refused in the mode where names keep no order. */
  readonly refusedUnordered: number
  readonly acknowledged: number
  readonly compactions: number
  readonly operations: number
}

/** LevelDB starts a new write-ahead file after this many bytes. This is its minimum, so that it happens often. */
const SMALL_BUFFER = 64 * 1024
const ACKS = 'acknowledged'
/** Every third round is short and starts with a new directory, so that its cuts fall into the first start. */
const FIRST_START = 1
const NEW: Start = { world: NEW_WORLD, directory: undefined }

interface Start {
  readonly world: World
  readonly directory: string | undefined
}

export async function runPowerCutTest(options: PowerCutOptions): Promise<PowerCutResult> {
  const { cuts, seed, say, cutsPerRound = Math.max(15, Math.ceil(cuts / 6)), turnsPerRound = 160 } = options
  const work = temporaryFolder(existsSync('/dev/shm') ? '/dev/shm/powercut-' : 'powercut-')
  const violations: string[] = []
  const verdicts = { found: 0, lost: 0, refused: 0 }
  let [acknowledged, operations, refusedUnordered, done] = [0, 0, 0, 0]
  let compactions = 0
  let start = NEW
  try {
    for (let round = 0; done < cuts; round++) {
      const random = new FaultRandom(seed, `round ${round}`)
      const fresh = round % 3 === FIRST_START
      const from = fresh ? NEW : start
      const turns = makePlan(random, from.world, fresh ? 4 : turnsPerRound)
      const place = path.join(work, `round${round}`)
      const recorded = await recordRound(
        place,
        { turns, writeBufferBytes: SMALL_BUFFER, mutant: options.mutant },
        from.directory,
      )
      operations += recorded.operations.length
      const timeline = new Timeline(recorded.operations, turns, from.world)
      acknowledged += timeline.acknowledged
      compactions += timeline.compactions
      const disk = new DiskModel(place, recorded.initial, recorded.operations)
      const here = Math.min(cutsPerRound, cuts - done)
      let next: Start | undefined
      for (let cut = 0; cut < here; cut++) {
        const at = timeline.place(random)
        const names = random.weighted<NameMode>({ posix: 3, journal: 1, unordered: 1 })
        const data = random.pick(dataModes)
        const files = disk.image(at, names, data, random)
        const image = path.join(work, 'image')
        writeImage(files, image)
        const verdict = await verifyImage(path.join(image, 'data'), timeline.worlds(at))
        verdicts[verdict.kind]++
        done++
        if (verdict.kind === 'refused' && names === 'unordered') refusedUnordered++
        else if (verdict.kind !== 'found') {
          violations.push(`round ${round}, cut at ${at} (${names}, ${data}), ${verdict.kind}: ${verdict.why}`)
        } else if (next === undefined && cut >= here / 2) {
          const directory = path.join(work, `start${round + 1}`)
          writeImage(files, directory)
          next = { world: verdict.world, directory }
        }
        rmSync(image, { recursive: true })
      }
      say(
        `round ${round}: ${turns.length} turns, ${recorded.operations.length} file operations, ${here} cuts, ${violations.length} violations`,
      )
      rmSync(place, { recursive: true })
      if (next !== undefined && !fresh) start = next
    }
    return { violations, cuts: done, verdicts, refusedUnordered, acknowledged, compactions, operations }
  } finally {
    removeFolder(work)
  }
}

interface Recording {
  readonly initial: ReadonlyMap<string, Buffer>
  readonly operations: readonly Operation[]
}

async function recordRound(place: string, plan: WorkloadPlan, start: string | undefined): Promise<Recording> {
  mkdirSync(place)
  if (start !== undefined) cpSync(start, place, { recursive: true })
  const initial = readImage(place)
  const beside = `${place}-beside`
  mkdirSync(beside)
  const [planFile, traceFile] = [path.join(beside, 'plan.json'), path.join(beside, 'trace')]
  writeFileSync(planFile, JSON.stringify(plan))
  const workload = path.join(import.meta.dirname, 'workload.ts')
  const data = path.join(place, 'data')
  const pipe = path.join(beside, 'pipe')
  execFileSync('mkfifo', [pipe])
  await record(traceFile, [process.execPath, bundled(workload), planFile, data, path.join(place, ACKS), pipe])
  const operations = await readTrace(traceFile, place)
  rmSync(beside, { recursive: true })
  return { initial, operations }
}

/** For each position in a recording, which steps had begun and which were acknowledged. */
class Timeline {
  readonly #moments: { readonly at: number; readonly world: World; readonly inFlight: readonly Step[] }[]
  /** The most critical positions for a cut: just after an acknowledgement, a change of a name or a MANIFEST write. */
  readonly #tender: readonly number[]
  readonly #first: number
  readonly #last: number
  /** The acknowledgements just after a compaction has begun. They are too few to be hit among the others. */
  readonly #duringCompactions: readonly number[]
  readonly acknowledged: number
  readonly compactions: number

  constructor(operations: readonly Operation[], turns: readonly Turn[], start: World) {
    const acks = acknowledgementsIn(operations)
    let world = start
    let inFlight: Step[] = []
    this.#first = operations[0]!.begin
    this.#last = operations.at(-1)!.end
    this.#moments = [{ at: -1, world, inFlight }]
    for (const { at, what, turn, step: index } of acks) {
      if (what === 'compacting') continue
      const step = turns[turn]![index]!
      if (what === 'begun') inFlight = [...inFlight, step]
      else {
        inFlight = inFlight.filter(other => other !== step)
        world = after(world, step)
      }
      this.#moments.push({ at, world, inFlight })
    }
    const done = acks.filter(({ what }) => what === 'done')
    // Until the name of a new write-ahead file is durable, each acknowledgement is at risk.
    const begun = operations.filter(op => op.kind === 'open' && op.create && op.path.endsWith('.log'))
    const atStake = begun.flatMap(({ end }) => done.filter(({ at }) => at > end).slice(0, 4))
    const named = operations.filter(({ kind }) => kind === 'rename' || kind === 'unlink' || kind === 'open')
    this.acknowledged = done.length
    const compacting = acks.filter(({ what }) => what === 'compacting')
    this.compactions = compacting.length
    this.#duringCompactions = compacting
      .flatMap(start => done.filter(({ at }) => at > start.at).slice(1, 5))
      .map(({ at }) => at)
    const manifests = writesTo(operations, name => name.startsWith('MANIFEST-'))
    this.#tender = [
      done.map(({ at }) => at),
      atStake.map(({ at }) => at),
      named.map(({ end }) => end),
      manifests,
    ].flat()
    if (done.length !== turns.flat().length)
      throw new Error(`${done.length} steps of ${turns.flat().length} came to their end`)
  }

  place(random: FaultRandom): number {
    if (random.withProbability(0.3)) return random.integer(this.#first, this.#last)
    if (this.#duringCompactions.length > 0 && random.withProbability(0.3))
      return random.pick(this.#duringCompactions) + 1
    return random.pick(this.#tender) + random.integer(1, 3)
  }

  /** The states that a store may have after a cut at `place`. Each step in progress is either done or not. */
  worlds(place: number): readonly World[] {
    const moment = this.#moments.findLast(({ at }) => at < place)!
    let worlds = [moment.world]
    for (const step of moment.inFlight) worlds = [...worlds, ...worlds.map(world => after(world, step))]
    return worlds
  }
}

/** The positions at which writes to files with such names have ended. */
function writesTo(operations: readonly Operation[], wanted: (name: string) => boolean): number[] {
  const open = new Set<number>()
  const places: number[] = []
  for (const operation of operations) {
    if (operation.kind === 'open') {
      open.delete(operation.fd)
      if (wanted(path.basename(operation.path))) open.add(operation.fd)
    } else if (operation.kind === 'write' && open.has(operation.fd)) places.push(operation.end)
  }
  return places
}

interface Acknowledgement {
  readonly at: number
  readonly what: string
  readonly turn: number
  readonly step: number
}

function acknowledgementsIn(operations: readonly Operation[]): Acknowledgement[] {
  const found: Acknowledgement[] = []
  const fd = operations.find(operation => operation.kind === 'open' && path.basename(operation.path) === ACKS)
  if (fd?.kind !== 'open') throw new Error('the recording has no acknowledgements')
  // This file is opened first and never closed, so its descriptor is not reused.
  for (const operation of operations) {
    if (operation.kind !== 'write' || operation.fd !== fd.fd) continue
    const [what, turn, step] = operation.data.toString().trim().split(' ') as [string, string, string]
    found.push({ at: operation.begin, what, turn: Number(turn), step: Number(step) })
  }
  return found
}
