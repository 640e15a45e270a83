/** Collects what member.mjs reports of its locks, and checks that each has one holder at a time and growing fences. */

/** The lease was valid `at` that time, in ns, or it is `lost` for that reason. */
export type HolderReport = { readonly path: string; readonly fence: number } & (
  | { readonly at: bigint }
  | { readonly lost: string }
)

interface Grant {
  readonly holder: string
  readonly fence: number
  readonly from: bigint
  until: bigint
}

export class Holders {
  /** By the path of the lock. */
  readonly #grants = new Map<string, Grant[]>()
  #losses: { readonly holder: string; readonly text: string }[] = []

  /** How often the lock that goes round has been granted. */
  get turns(): number {
    return this.#grants.get('/locks/in-turn')?.length ?? 0
  }

  /** The last holder of the lock that is kept. */
  get keeper(): string | undefined {
    return this.#grants.get('/locks/kept')?.at(-1)?.holder
  }

  /** @param holder names one process */
  add(holder: string, report: HolderReport): void {
    const { path, fence } = report
    if ('lost' in report) return void this.#losses.push({ holder, text: `${holder} has lost a lease: ${report.lost}` })
    const grants = this.#grants.get(path) ?? []
    const grant = grants.findLast(each => each.holder === holder && each.fence === fence)
    if (grant === undefined) grants.push({ holder, fence, from: report.at, until: report.at })
    else if (report.at > grant.until) grant.until = report.at
    this.#grants.set(path, grants)
  }

  /** Of all grants so far. */
  violations(): string[] {
    return [...this.#grants].flatMap(([path, grants]) =>
      grants
        .toSorted((a, b) => Number(a.from - b.from))
        .flatMap((grant, index, all) => {
          const before = all[index - 1]
          if (before === undefined) return []
          if (before.until >= grant.from) return `${before.holder} and ${grant.holder} hold ${path} at once`
          return grant.fence > before.fence ? [] : `the fence of ${path} goes from ${before.fence} to ${grant.fence}`
        }),
    )
  }

  /** The lost leases since the last call. */
  takeLosses(isExcused: (holder: string) => boolean): string[] {
    const losses = this.#losses
    this.#losses = []
    return losses.filter(({ holder }) => !isExcused(holder)).map(({ text }) => text)
  }
}
