/**
 * The resource that a grant protects: a file that only holders may write. Each holder writes when it enters and when it
 * leaves. The file keeps the order of the writes, so it shows any two holders that overlap.
 */
import { appendFileSync, existsSync, readFileSync, watch } from 'node:fs'
import { dirname } from 'node:path'

export interface Entry {
  readonly name: string
  /** `alone`, `read`, `write`, `permit`, or the item that a taker of a queue holds. */
  readonly aim: string
  /** Monotonic, in ms. All processes of a machine read the same clock. */
  readonly enteredAt: number
}

export interface Turn extends Entry {
  readonly leftAt: number
}

const ONE = (inside: readonly Entry[]): boolean => inside.length === 1

/**
 * The turns, in the order of their ends. Throws if holders overlapped that must exclude each other.
 * @param allowed whether these entries may overlap. @default one holder at a time
 */
export function turnsIn(file: string, allowed = ONE): Turn[] {
  const turns: Turn[] = []
  let inside: Entry[] = []
  for (const { at, what, name, aim } of linesOf(file)) {
    if (what === 'enter') {
      inside.push({ name, aim, enteredAt: at })
      if (!allowed(inside)) throw new Error(`inside together: ${inside.map(each => `${each.name} ${each.aim}`).join()}`)
    } else {
      const entry = inside.find(each => each.name === name && each.aim === aim)
      if (entry === undefined) throw new Error(`${name} left, but was not inside`)
      turns.push({ ...entry, leftAt: at })
      inside = inside.filter(each => each !== entry)
    }
  }
  return turns
}

/** For a holder in this process. */
export function note(file: string, what: 'enter' | 'leave', name: string, aim: string): void {
  appendFileSync(file, `${process.hrtime.bigint()} ${what} ${name} ${aim}\n`)
}

/** Resolves with the names of the first `count` holders, once they have entered. */
export function untilEntered(file: string, count: number): Promise<string[]> {
  return new Promise(resolve => {
    const look = (): void => {
      const entered = existsSync(file) ? linesOf(file).filter(({ what }) => what === 'enter') : []
      if (entered.length < count) return
      changes.close()
      resolve(entered.slice(0, count).map(({ name }) => name))
    }
    const changes = watch(dirname(file), look)
    look()
  })
}

function linesOf(file: string): { at: number; what: string; name: string; aim: string }[] {
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1)
  return lines.map(line => {
    const [time, what, name, aim] = line.split(' ') as [string, string, string, string]
    return { at: Number(time) / 1e6, what, name, aim }
  })
}
