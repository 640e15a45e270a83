/** `npm run docs`: builds the manual and the API reference into site/dist. A dead link or a missing export fails it. */
import { rmSync } from 'node:fs'
import { build } from 'vitepress'
import { writeApiReference } from './api-reference.ts'
import { deadLinks, exportsWithoutPage } from './checks.ts'
import { output, pages, site } from './folders.ts'
import { copyManual } from './manual.ts'

rmSync(pages, { recursive: true, force: true })
const exported = await writeApiReference()
copyManual()
await build(site)

const problems = [...deadLinks(), ...exportsWithoutPage(exported)]
for (const problem of problems) console.error(`FAILED: ${problem}`)
if (problems.length > 0) process.exitCode = 1
else {
  const count = [...exported.values()].flat().length
  console.log(`${output} has the manual, and ${count} exports of ${exported.size} entry points.`)
  console.log('To read it: npm --prefix site start')
}
