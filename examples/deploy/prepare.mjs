// Makes the two files that compose.yaml needs beside it: the packed package, and the secret.
import { execSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

process.chdir(fileURLToPath(new URL('.', import.meta.url)))
const packed = () => readdirSync('.').filter(name => /^vivarium-.*\.tgz$/.test(name))

/** The clone that has this folder, or the package that its project has installed. */
function findPackage() {
  try {
    return dirname(createRequire(import.meta.url).resolve('vivarium/package.json'))
  } catch {
    return undefined
  }
}

/** pnpm makes equal files hard links of each other, which npm cannot pack. */
function copyOf(installed) {
  const copy = mkdtempSync(join(tmpdir(), 'vivarium-'))
  process.on('exit', () => rmSync(copy, { recursive: true, force: true }))
  cpSync(installed, copy, { recursive: true })
  return copy
}

const found = findPackage()
if (found !== undefined) {
  const source = basename(dirname(found)) === 'node_modules' ? copyOf(found) : found
  const env = { ...process.env, npm_config_pack_destination: process.cwd() }
  const output = execSync('npm pack --loglevel=error', { cwd: source, env, stdio: ['ignore', 'pipe', 'inherit'] })
  const newest = `${output}`.trim().split('\n').at(-1)
  for (const name of packed()) if (name !== newest) rmSync(name)
} else if (packed().length === 0) {
  console.error('vivarium is not installed in this project. Install it, or put its vivarium-*.tgz into this folder')
  process.exit(1)
}

// Only this secret decrypts the store, so a second run keeps it.
if (!existsSync('secret')) {
  // Compose mounts the file with its mode, and the container's user may be another one.
  process.umask(0o022)
  writeFileSync('secret', `${randomBytes(32).toString('base64')}\n`)
}
