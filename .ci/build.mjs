/** `npm run build`: writes `dist/`, unless it was built from the same sources. `npm run clean` forces a new build. */
import { execSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const STAMP = join('dist', 'sources.sha256')
const FOLDERS = ['lib', 'transports', 'examples', 'benchmarks', '.ci']

function sourcesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourcesIn(path)
    return /\.(ts|[cm]js)$/.test(entry.name) ? [path] : []
  })
}

const settings = readdirSync('.').filter(name => /^(package|tsconfig).*\.json$/.test(name))
const hash = createHash('sha256')
for (const file of [...settings, ...FOLDERS.flatMap(sourcesIn)].sort())
  hash.update(`\0${file}\0`).update(readFileSync(file))
const stamp = hash.digest('hex')

if (!existsSync(STAMP) || readFileSync(STAMP, 'utf8') !== stamp) {
  // Not on stdout, where `npm pack --json` writes its result.
  console.error('Building vivarium into dist/. That can take a minute, and is repeated only after a change.')
  rmSync('dist', { recursive: true, force: true })
  try {
    // `npm run typecheck` checks the types.
    execSync('tsc -p tsconfig.build.json --noCheck && tsc -p tsconfig.page.json', { stdio: 'inherit' })
  } catch {
    // The compiler has printed its errors.
    process.exit(1)
  }
  await import('./package-files.mjs')
  await import('./traced-files.mjs')
  writeFileSync(STAMP, stamp)
}
