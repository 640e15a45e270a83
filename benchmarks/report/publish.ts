/** `npm run bench:publish [-- REPORT.json…]`: writes the figures of a run into the tables that it has measured whole. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { ROOT } from '../root.ts'
import { filledPage } from './markdown.ts'
import type { Report } from './page.ts'

const PAGES = ['README.md', 'benchmarks/README.md']

const { positionals } = parseArgs({ allowPositionals: true })
const files = positionals.length > 0 ? positionals : ['bench-report/report.json']
const missing = files.find(file => !existsSync(file))
if (missing !== undefined) {
  console.error(`There is no report ${missing}. Run npm run bench first, or name its report.json`)
  process.exit(2)
}
const reports = files.map(file => JSON.parse(readFileSync(file, 'utf8')) as Report)
for (const page of PAGES) writeFileSync(join(ROOT, page), filledPage(readFileSync(join(ROOT, page), 'utf8'), reports))
console.log(`written: ${PAGES.join(', ')}`)
