/**
 * Lets the ES modules load only the files of RxJS that they use. That is about a third, and saves 2 MiB.
 * These are the application's own files, which the package rxjs exports one by one. A bundle takes `rxjs` whole.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

export const RXJS_PARTS = './dist/lib/chunks/rxjs-parts.cjs'
const ACCESSOR = 'lib/client/streams/rxjs.js'

const USE = /\{([^{}]*)\} (?:from 'rxjs'|= rxjs\(\))|\brxjs\(\)\s*\.(\w+)|^(?:export function )?rxjs\(\)/gm

function namesIn(file) {
  const code = readFileSync(file, 'utf8').replaceAll(/^\s*(?:\/\/|\/?\*).*/gm, '')
  if (/from 'rxjs'|\brxjs\(\)/.test(code.replaceAll(USE, '')))
    throw new Error(`${file} must name what it takes from RxJS, as in const { map } = rxjs()`)
  return [...code.matchAll(USE)].flatMap(([, list, name]) => name ?? list?.match(/(?<=(?:^|,)\s*)\w+/g) ?? [])
}

/** A plugin that routes each import of RxJS through `rxjs()`, and writes the file that this function then loads. */
export function rxjsParts(modules) {
  const files = readdirSync(modules, { recursive: true }).filter(file => file.endsWith('.js'))
  const names = [...new Set(files.flatMap(file => namesIn(join(modules, file))))].sort()
  const index = readFileSync('node_modules/rxjs/dist/esm/index.js', 'utf8')
  const fileOf = name => new RegExp(`\\b${name}\\b.*\\} from '\\./(.*)'`).exec(index)[1]
  const id = resolve(modules, 'rxjs.js')
  return {
    name: 'rxjs-parts',
    resolveId: { filter: { id: /^rxjs$/ }, handler: () => id },
    load: {
      filter: { id: /rxjs\.js$/ },
      handler: asked =>
        asked === id ? `import { rxjs } from './${ACCESSOR}'\nexport const { ${names} } = rxjs()` : null,
    },
    writeBundle() {
      const lines = names.map(name => `exports.${name} = require('rxjs/${fileOf(name)}').${name}\n`)
      writeFileSync(RXJS_PARTS, lines.join(''))
    },
  }
}
