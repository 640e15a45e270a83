/** Counts durations in fixed buckets. All histograms share the bounds, so that they can be added up. */

/** Upper bounds in milliseconds. */
export const BOUNDS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000, 60_000] as const

export class Histogram {
  /** Not cumulative. The last bucket counts the values above all bounds. */
  readonly buckets = new Float64Array(BOUNDS_MS.length + 1)
  count = 0
  sumMs = 0

  /** @param weight the number of events that this sample represents. */
  observe(ms: number, weight = 1): void {
    let at = 0
    while (at < BOUNDS_MS.length && ms > BOUNDS_MS[at]!) at++
    this.buckets[at]! += weight
    this.count += weight
    this.sumMs += ms * weight
  }
}

/** Gets or creates the histogram of `key`. Keys come from a fixed set. */
export function histogramOf<Key>(histograms: Map<Key, Histogram>, key: Key): Histogram {
  let histogram = histograms.get(key)
  if (histogram === undefined) {
    histogram = new Histogram()
    histograms.set(key, histogram)
  }
  return histogram
}
