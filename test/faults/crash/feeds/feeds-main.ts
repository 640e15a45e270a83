/** npm run suite -- feeds [--kills 200] [--seed S] */
import { parseArgs } from 'node:util'
import { runFeedTest } from './feed-run.ts'

const { values } = parseArgs({ options: { kills: { type: 'string', default: '200' }, seed: { type: 'string' } } })
const kills = Number(values.kills)
const seed = values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(values.seed)
if (!Number.isInteger(kills) || kills < 1 || !Number.isInteger(seed))
  throw new Error('--kills and --seed are whole numbers')

console.log(`feed test: ${kills} kills, seed ${seed}`)
const { violation, records } = await runFeedTest(kills, seed)
if (violation === undefined) console.log(`passed: ${records} records equal the committed history, byte for byte`)
else {
  console.log(`VIOLATION: ${violation}`)
  console.log(`again: npm run suite -- feeds --kills ${kills} --seed ${seed}`)
  process.exitCode = 1
}
