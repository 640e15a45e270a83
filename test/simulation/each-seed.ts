/**
 * Two tests that check the seeds from 1 to `last`. The gate runs the first, which ends at the seed `inGate`.
 * @example eachSeed('C29: holds', { inGate: 1, last: 3 }, async seed => expect(await violationOf(seed)).to.equal(''))
 */
export function eachSeed(
  title: string,
  { inGate, last }: { readonly inGate: number; readonly last: number },
  check: (seed: number) => unknown,
): void {
  for (const [from, to, tag] of [
    [1, inGate, ''],
    [inGate + 1, last, ' @long'],
  ] as const)
    it(`${title}, for ${from === to ? `seed ${to}` : `seeds ${from} to ${to}`}${tag}`, async () => {
      for (let seed = from; seed <= to; seed++) await check(seed)
    })
}
