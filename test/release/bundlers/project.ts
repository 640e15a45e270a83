/** A project that has installed the packed package, and holds application.ts. */
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { transformSync } from 'esbuild'
import { root } from '../../support/built.ts'

const COMMAND_MS_MAX = 600_000
const PRINT = 'tryFeatures().then(failures => console.log(JSON.stringify(failures)))'

/** The lowest version of rxjs that package.json allows. */
export const lowestRxjs: string = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).dependencies.rxjs.slice(
  1,
)

/** Resolves with the standard output. Rejects with all output. */
export async function run(cwd: string, [program, ...args]: readonly string[], more = {}): Promise<string> {
  const options = { cwd, env: { ...process.env, ...more }, timeout: COMMAND_MS_MAX }
  try {
    return (await promisify(execFile)(program!, args, options)).stdout
  } catch (error) {
    const { message, stdout } = error as Error & { stdout: string }
    throw new Error(`${message}\n${stdout}`)
  }
}

export function write(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
}

/** `app.mjs` and `app.cjs` print the result of `tryFeatures` as JSON. */
export function writeApplication(folder: string): void {
  const source = readFileSync(new URL('application.ts', import.meta.url), 'utf8')
  write(folder, {
    'application.mts': source,
    'application.mjs': transformSync(source, { loader: 'ts' }).code,
    'application.cjs': transformSync(source, { loader: 'ts', format: 'cjs' }).code,
    'app.mjs': `import { tryFeatures } from './application.mjs'\n${PRINT}`,
    'app.cjs': `const { tryFeatures } = require('./application.cjs')\n${PRINT}`,
  })
}

/** Writes the packed package into `folder`, and returns its path. */
export async function pack(folder: string): Promise<string> {
  const [{ filename }] = JSON.parse(await run(root, ['npm', 'pack', '--json', '--pack-destination', folder]))
  return join(folder, filename)
}

/** @param more other fields of package.json */
export async function npmInstall(
  folder: string,
  dependencies: Readonly<Record<string, string>>,
  more = {},
): Promise<void> {
  write(folder, { 'package.json': JSON.stringify({ ...more, private: true, dependencies }) })
  await run(folder, ['npm', 'install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'])
}
