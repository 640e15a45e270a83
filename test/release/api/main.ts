/** `npm run api:report` writes vivarium.api.md anew. */
import { writeFileSync } from 'node:fs'

try {
  import.meta.resolve('@microsoft/api-extractor')
} catch {
  console.error('The report needs API Extractor, which `npm ci` does not install. Run `.ci/install tools` first.')
  process.exit(2)
}

const { makeReport, REPORT_FILE } = await import('./report.ts')
const { text, problems } = makeReport()
writeFileSync(REPORT_FILE, text)
for (const problem of problems) console.error(problem)
if (problems.length > 0) process.exitCode = 1
