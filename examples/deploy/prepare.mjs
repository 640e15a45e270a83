// Makes the two files that compose.yaml needs beside it: the packed package, and the secret.
import { execSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

process.chdir(fileURLToPath(new URL('.', import.meta.url)))
for (const name of readdirSync('.')) if (/^vivarium-.*\.tgz$/.test(name)) rmSync(name)
execSync('npm pack --loglevel=error --pack-destination examples/deploy', { cwd: '../..', stdio: 'inherit' })

// Only this secret decrypts the store, so a second run keeps it.
if (!existsSync('secret')) {
  // Compose mounts the file with its mode, and the container's user may be another one.
  process.umask(0o022)
  writeFileSync('secret', `${randomBytes(32).toString('base64')}\n`)
}
