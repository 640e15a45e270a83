/** One test for each mutant: some seed must violate one of its rows. */
import { expect } from 'chai'
import { readKills } from './kills.ts'

export function testKills<Mutant extends { readonly name: string; readonly rows: readonly string[] }>(
  mutants: readonly Mutant[],
  run: (seed: number, options: { mutant: Mutant }) => Promise<{ violation?: { row: string } | undefined }>,
  otherSeedsMax: number,
): void {
  const kills = readKills()
  const otherSeeds = Array.from({ length: otherSeedsMax }, (_, index) => index + 1)
  for (const mutant of mutants)
    it(`${mutant.rows.join(' or ')}: notices that ${mutant.name} @mutant`, async () => {
      const seen: (string | undefined)[] = []
      // The recorded seeds come first. After a change of the code, another seed may kill the mutant.
      for (const seed of [...(kills.get(mutant.name)?.seeds ?? []), ...otherSeeds]) {
        const { violation } = await run(seed, { mutant })
        seen.push(violation?.row)
        if (violation !== undefined && mutant.rows.includes(violation.row)) return
      }
      expect.fail(`rows seen: ${seen}`)
    })
}
