/**
 * The formats of configuration files: their names, and their conversion to JSON text and back.
 *
 * - A znode holds JSON, whatever the format of its file.
 * - The same names count as configuration in both directions, so a sync touches no other file or znode.
 * - A value that JSON cannot hold exactly is an error, because the change would go unnoticed.
 * - The parsers of YAML and TOML load when the first such file appears.
 */
import { isUtf8 } from 'node:buffer'
import { formatEnv, parseEnv } from './env-file.js'
import { FileFault } from './file-fault.js'
import { parseJson } from './strict-json.js'

export type FileFormat = 'json' | 'yaml' | 'toml' | 'env'

const formats: readonly (readonly [RegExp, FileFormat])[] = [
  [/\.json$/i, 'json'],
  [/\.ya?ml$/i, 'yaml'],
  [/\.toml$/i, 'toml'],
  [/\.env$/i, 'env'],
]
/** `.env` has variants per environment or machine. All other hidden files are ignored. */
const DOTENV = /^\.env(?:\.[\w-]+)*$/i
/** Backups, swap files and partly written files. */
const LEFT_BY_PROGRAMS = /~$|\.(?:sw[a-p]|tmp|temp|part|bak|backup|orig|rej|old|save)$/i

/**
 * The format of a configuration file, by its name. Undefined for any other file.
 *
 * @example formatOf('limits.YML') // 'yaml'
 * @example formatOf('.limits.json.swp') // undefined
 */
export function formatOf(name: string): FileFormat | undefined {
  if (LEFT_BY_PROGRAMS.test(name)) return undefined
  if (DOTENV.test(name)) return 'env'
  if (/^(?:[.#]|~\$)/.test(name)) return undefined
  return formats.find(([ending]) => ending.test(name))?.[1]
}

/**
 * Whether a folder may hold configuration. Hidden ones do not: `.git`, and the versions of a Kubernetes ConfigMap
 * (`..data`, `..2026_12_01…`), whose files are linked from outside.
 */
export function isConfigurationFolder(name: string): boolean {
  return !name.startsWith('.') && name !== 'node_modules'
}

interface Format {
  parse(text: string): unknown
  format(value: unknown): string
}

const loaders: { readonly [K in FileFormat]: () => Promise<Format> } = {
  json: async () => ({ parse: parseJson, format: value => `${JSON.stringify(value, undefined, 2)}\n` }),
  yaml: () => import('./yaml-file.js').then(({ parseYaml, formatYaml }) => ({ parse: parseYaml, format: formatYaml })),
  toml: () => import('./toml-file.js').then(({ parseToml, formatToml }) => ({ parse: parseToml, format: formatToml })),
  env: async () => ({ parse: parseEnv, format: formatEnv }),
}

/**
 * The content of a file as JSON text without white space.
 *
 * @example await jsonOf(Buffer.from('burst: 100'), 'yaml') // '{"burst":100}'
 * @throws FileFault, with line and column where the parser knows them
 */
export async function jsonOf(bytes: Uint8Array, format: FileFormat): Promise<string> {
  if (bytes.length === 0) throw new FileFault('the file is empty; delete it to delete its znode')
  const { parse } = await loaders[format]()
  const text = textOf(bytes)
  // In YAML and TOML a lone CR does not end a line. A file with such line ends could parse as one comment.
  const lines = format === 'json' ? text : text.replace(/\r\n?/g, '\n')
  try {
    return JSON.stringify(parse(lines))
  } catch (error) {
    throw error instanceof FileFault ? error.inText(lines) : error
  }
}

/**
 * The text of a file with this content.
 *
 * @example await fileText('{"burst":100}', 'yaml') // 'burst: 100\n'
 * @throws FileFault if the format cannot hold the value
 */
export async function fileText(json: string, format: FileFormat): Promise<string> {
  const written = (await loaders[format]()).format(JSON.parse(json))
  // A file that does not round-trip would show up as a change in the next pass.
  if (format !== 'env' && (await jsonOf(Buffer.from(written), format)) !== json)
    throw new FileFault(`${format.toUpperCase()} cannot hold this value as it is`)
  return written
}

/**
 * Decodes a file in the encodings in which editors save text: UTF-8 and UTF-16, with or without a byte order mark,
 * which it drops. Any other encoding is refused, because a wrong guess would change the text.
 *
 * @throws FileFault, with the line if it is known: `line 3: not UTF-8; save the file as UTF-8`
 */
export function textOf(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes)
  if (encoding === 'utf-8') {
    const line = firstInvalidLine(bytes)
    if (line !== undefined) throw new FileFault('not UTF-8; save the file as UTF-8', line)
  }
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw new FileFault(`the text is not valid ${encoding.toUpperCase()}; save the file as UTF-8`)
  }
}

/** Configuration begins with an ASCII character. Without a byte order mark, its zero bytes reveal the encoding. */
function encodingOf([a, b, c, d]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((a === 0 && b === 0) || (b === 0 && c === 0 && d === 0) || (a === 0xff && b === 0xfe && c === 0 && d === 0)) {
    throw new FileFault('the encoding is UTF-32; save the file as UTF-8')
  }
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0)) return 'utf-16le'
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== undefined)) return 'utf-16be'
  return 'utf-8'
}

function firstInvalidLine(bytes: Uint8Array): number | undefined {
  for (let from = 0, line = 1; from < bytes.length; line++) {
    const end = bytes.indexOf(0x0a, from)
    const next = end < 0 ? bytes.length : end + 1
    if (!isUtf8(bytes.subarray(from, next))) return line
    from = next
  }
  return undefined
}
