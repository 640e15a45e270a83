/**
 * Runs random services on this code and on a release, and names each kind of request that is slower or fails more.
 *
 *   npm run suite -- services [--seeds 60] [--from 1] [--only 3,17] [--beside 0.6,0.7] [--build present] [--all]
 *
 * `--beside` and `--build` take releases or commits. `--all` prints the figures of every service.
 * It fails if a request is worse: fix the product, or list the case in trade-offs.ts with its reason.
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { loadBuild, RELEASES } from './builds.ts'
import { findWorse, runnerOf } from './compare.ts'
import type { Figures } from './run-service.ts'
import { drawService, type Load } from './service.ts'
import { tradeOffFor } from './trade-offs.ts'

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '60' },
    from: { type: 'string', default: '1' },
    only: { type: 'string' },
    beside: { type: 'string', default: [...RELEASES.keys()].at(-1)! },
    build: { type: 'string', default: 'present' },
    all: { type: 'boolean', default: false },
  },
})
const seeds =
  options.only?.split(',').map(Number) ??
  Array.from({ length: Number(options.seeds) }, (_, at) => Number(options.from) + at)
if (seeds.length === 0 || !seeds.every(seed => Number.isInteger(seed) && seed >= 1))
  throw new Error('--seeds, --from and --only take whole numbers from 1')

function formatLoad({ kind, perSecond, workMs, bytes, timeoutMs }: Load, ours: Figures, former: Figures): string {
  const shape = [`${perSecond}/s`, workMs && `work ${workMs} ms`, bytes && `${bytes} bytes`, `timeout ${timeoutMs} ms`]
  const both = (name: keyof Figures): string => `${ours[name]} (${former[name]})`
  const figures = `median ${both('medianMs')} ms, p90 ${both('p90Ms')} ms, ${both('failed')} of ${ours.count} failed`
  return `${kind}, ${shape.filter(Boolean).join(', ')}: ${figures}`
}

// Each conflict makes an error, whose stack trace would cost time.
Error.stackTraceLimit = 0
process.setSourceMapsEnabled(false)

const folder = temporaryFolder()
try {
  const build = await loadBuild(options.build, join(folder, 'ours'))
  const formers = await Promise.all(
    options.beside.split(',').map(async (name, at) => ({
      name,
      build: await loadBuild(name, join(folder, `former-${at}`)),
      counts: { requests: 0, accepted: 0, worse: 0 },
    })),
  )
  const reasons = new Set<string>()
  for (const seed of seeds) {
    const service = drawService(seed)
    const { loads, keys, diskMs, durationMs, event } = service
    const runOurs = runnerOf(build, service, seed)
    for (const { name, build, counts } of formers) {
      const runFormer = runnerOf(build, service, seed)
      const worse = await findWorse(runOurs, runFormer)
      counts.requests += loads.length
      if (worse.length === 0 && !options.all) continue
      const [ours, former] = [await runOurs(0), await runFormer(0)]
      console.log(
        `seed ${seed} (${name} in brackets): ${keys} keys, disk ${diskMs} ms, ${durationMs} ms, event: ${event}`,
      )
      for (const [at, load] of loads.entries()) {
        let verdict = ''
        if (worse.includes(at)) {
          const tradeOff = tradeOffFor({ release: name, service, load, ours: ours[at]!, former: former[at]! })
          counts[tradeOff ? 'accepted' : 'worse']++
          if (tradeOff) reasons.add(`${tradeOff.name}: ${tradeOff.reason}`)
          verdict = tradeOff ? ` [accepted: ${tradeOff.name}]` : ` [FAILED: --only ${seed} --beside ${name}]`
        }
        console.log(`  ${formatLoad(load, ours[at]!, former[at]!)}${verdict}`)
      }
    }
  }
  for (const reason of reasons) console.log(reason)
  for (const { name, counts } of formers) {
    const { requests, accepted, worse } = counts
    console.log(
      `beside ${name}: ${seeds.length} services, ${requests} kinds of requests, ${accepted} accepted, ${worse} worse`,
    )
    if (worse > 0) process.exitCode = 1
  }
} finally {
  removeFolder(folder)
}
