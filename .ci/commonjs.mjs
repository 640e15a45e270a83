/**
 * Writes `dist/commonjs/`: the library once more, for tools that cannot `require` an ES module (Jest, TypeScript with `module: node16`).
 * Node.js never loads it: by the condition `module-sync` in package.json it takes the ES modules for `require`, too, so a process has one copy.
 */
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { build } from 'esbuild'

const target = join('dist', 'commonjs')
const page = join('lib', 'monitoring', 'admin', 'page', sep)
// The admin page's script runs in a browser. The server's declarations import the shapes of its answers.
const isOfPage = file => file.startsWith(page) && !file.startsWith(`${page}answers.`)
const library = ['lib', 'transports']
  .flatMap(folder => readdirSync(join('dist', folder), { recursive: true }).map(file => join(folder, file)))
  .filter(file => !file.startsWith(join('lib', 'cli', sep)) && !isOfPage(file))

await build({
  entryPoints: library.filter(file => file.endsWith('.js')).map(file => join('dist', file)),
  outbase: 'dist',
  outdir: target,
  format: 'cjs',
  platform: 'node',
  target: 'node20',
  supported: { 'dynamic-import': false }, // Jest refuses it without a flag
  logOverride: { 'empty-import-meta': 'silent' }, // platform/installed-package.ts expects that
})
for (const file of library) if (file.endsWith('.d.ts')) cpSync(join('dist', file), join(target, file))
writeFileSync(join(target, 'package.json'), '{ "type": "commonjs" }\n')

// Release 0.2 had two entry points in other files, which programs and bundler settings may name.
const formerEntryPoints = { http: '../monitoring/index.js', opentelemetry: '../monitoring/opentelemetry/index.js' }
for (const [name, moved] of Object.entries(formerEntryPoints)) {
  const reExport = `export * from '${moved}'\n`
  const scripts = { dist: reExport, [target]: `module.exports = require('${moved}')\n` }
  for (const [build, script] of Object.entries(scripts)) {
    const folder = join(build, 'lib', name)
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'index.js'), script)
    writeFileSync(join(folder, 'index.d.ts'), reExport)
  }
}
