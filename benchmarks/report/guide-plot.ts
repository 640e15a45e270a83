/** Measures the failover of docs/guide/bench.md with the built package, and draws its plot. It takes 15 s. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Result } from '../../lib/cli/bench/measure.ts'
import { PLOT_STYLE } from '../../lib/cli/bench/report/html.ts'
import { latencyOverTime } from '../../lib/cli/bench/report/page.ts'
import { FRAME, text } from '../../lib/cli/bench/report/plots.ts'
import { hardware } from '../machine.ts'
import { ROOT } from '../root.ts'

const FILE = 'docs/images/bench.svg'
const WORDS = ['bench', 'write', '--store', '--rate', '300', '--kill-leader']

const line = execFileSync(process.execPath, [join(ROOT, 'dist/lib/cli/main.js'), ...WORDS, '--json'])
// JSON has null for the times of an interval without calls.
const result: Result = JSON.parse(`${line}`, (_, value) => value ?? Number.NaN)
const [, height, content] = /viewBox="0 0 \d+ (\d+)"[^>]*>(.*)<\/svg>/.exec(latencyOverTime('', result))!
const whole = Number(height) + 24
writeFileSync(
  join(ROOT, FILE),
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${FRAME.width} ${whole}" width="650" role="img">
<title>Latency over time: vivarium ${WORDS.join(' ')}</title>
<style>${PLOT_STYLE}</style>
${content}
${text(FRAME.width / 2, whole - 8, 'middle', hardware())}
</svg>
`,
)
console.log(`written: ${FILE}`)
