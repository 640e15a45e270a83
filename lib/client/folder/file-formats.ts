/**
 * The formats of configuration files: their names, and their conversion to JSON text and back.
 *
 * - A znode holds JSON, whatever the format of its file.
 * - The same names count as configuration in both directions, so a sync touches no other file or znode.
 * - A value that JSON cannot hold exactly is an error, because the change would go unnoticed.
 * - The parsers of YAML and TOML load when the first such file appears.
 */
import { loadOnce } from '../../platform/descriptors.ts'
import { requireInstalled, resolveInstalled } from '../../platform/installed-package.ts'
import { EncodingError, textOf } from '../../platform/text-file.ts'
import { formatEnv, parseEnv, withTexts } from './env-file.ts'
import { FileFault, faultAt, type Warn } from './file-fault.ts'
import { parseJsonFile } from './strict-json.ts'
import { FILE_BYTES_MAX, nestingOf } from './value-checks.ts'

export type FileFormat = 'json' | 'yaml' | 'toml' | 'env'

const formats: readonly (readonly [RegExp, FileFormat])[] = [
  [/\.json$/i, 'json'],
  [/\.ya?ml$/i, 'yaml'],
  [/\.toml$/i, 'toml'],
  [/\.env$/i, 'env'],
]
/** `.env` has variants per environment or machine. All other hidden files are ignored. */
const DOTENV = /^\.env(?:\.[\w-]+)*$/i
/** Swap files, partly written files, and the copies that editors and package managers leave. */
const LEFT_BY_PROGRAMS = [
  /^#|^~\$|~$|\.(?:sw[a-p]|temp|part|partial|crdownload|rej)$/i,
  // With a number or a date, as nano and people add them: `.env.save.1`, `.env.bak-2026-01-31`.
  /\.(?:tmp|bak|bkp|backup|orig|old|save|rpm(?:new|orig|save)|pac(?:new|orig|save))(?:[._-]?\d[\d._-]*)?$/i,
  /\.(?:dpkg|ucf|apk)-(?:old|new|dist|tmp|bak|backup|remove)$/i,
]

/**
 * The format of a configuration file, by its name. Undefined for any other file.
 *
 * @example formatOf('limits.YML') // 'yaml'
 * @example formatOf('.limits.json.swp') // undefined
 */
export function formatOf(name: string): FileFormat | undefined {
  if (isLeftByProgram(name)) return undefined
  if (DOTENV.test(name)) return formatByEnding(name) ?? 'env'
  return name.startsWith('.') ? undefined : formatByEnding(name)
}

/**
 * Why a file without a format is skipped. Undefined for hidden files that no user takes for configuration.
 *
 * @example whySkipped('.env.save.1') // 'skipped: the name is that of a back-up or a temporary file'
 * @example whySkipped('.gitignore') // undefined
 */
export function whySkipped(name: string): string | undefined {
  const isHidden = name.startsWith('.')
  if (isHidden && formatByEnding(name) === undefined && !/^\.env/i.test(name)) return undefined
  if (isLeftByProgram(name)) return 'skipped: the name is that of a back-up or a temporary file'
  if (isHidden) return 'skipped: the only hidden files that count are .env and .env.NAME'
  return 'skipped: the name does not end in .json, .yaml, .yml, .toml or .env'
}

function isLeftByProgram(name: string): boolean {
  return LEFT_BY_PROGRAMS.some(pattern => pattern.test(name))
}

function formatByEnding(name: string): FileFormat | undefined {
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
  parse(text: string, warn: Warn): unknown
  format(value: unknown): string
}

const loaders: { readonly [K in FileFormat]: () => Promise<Format> } = {
  json: async () => ({ parse: parseJsonFile, format: value => `${JSON.stringify(value, undefined, 2)}\n` }),
  yaml: () => loadYaml().then(({ parseYaml, formatYaml }) => ({ parse: parseYaml, format: formatYaml })),
  toml: () => loadToml().then(({ parseToml, formatToml }) => ({ parse: parseToml, format: formatToml })),
  env: async () => ({ parse: parseEnv, format: formatEnv }),
}

/** Cached, because a bundle runs a module only once, even if it throws. */
/** The package yaml calls `require`, which esbuild's ES modules lack. Such a bundle takes the installed copy. */
const loadYaml = loadOnce<typeof import('./yaml-file.ts')>(() =>
  withParser('yaml', () => import('./yaml-file.ts')).catch(() =>
    requireInstalled('./dist/commonjs/lib/client/folder/yaml-file.js'),
  ),
)
const loadToml = loadOnce(() => withParser('smol-toml', () => import('./toml-file.ts')))

/**
 * Finds the package first. Node.js 26.0 takes it for missing for good, if the descriptors run out during the import.
 * 26.15 does not.
 */
async function withParser<T>(name: string, load: () => Promise<T>): Promise<T> {
  try {
    resolveInstalled(name)
  } catch {
    // A bundle has its own copy. Otherwise the import reports the failure.
  }
  return load()
}

/**
 * The content of a file as JSON text without white space.
 *
 * @param warn gets the first place where the value lacks a part of the text
 * @example await jsonOf(Buffer.from('burst: 100'), 'yaml') // '{"burst":100}'
 * @throws FileFault, with line and column where the parser knows them
 */
export async function jsonOf(
  bytes: Uint8Array,
  format: FileFormat,
  warn?: (warning: FileFault) => void,
): Promise<string> {
  if (bytes.length === 0) throw new FileFault('the file is empty; delete it to delete its znode')
  const { parse } = await loaders[format]()
  // In YAML and TOML a lone CR does not end a line. A file with such line ends could parse as one comment.
  return jsonBy(parse, textIn(bytes).replace(/\r\n?/g, '\n'), warn)
}

/** Like `jsonOf`, for a text and its parser. */
export function jsonBy(parse: Format['parse'], text: string, warn?: (warning: FileFault) => void): string {
  let first: Parameters<Warn> | undefined
  try {
    const json = JSON.stringify(parse(text, (...warning) => (first ??= warning)))
    if (first !== undefined) warn?.(faultAt(text, first[1], first[0]))
    return json
  } catch (error) {
    throw error instanceof FileFault ? error.inText(text) : error
  }
}

/**
 * The JSON text that a file gives back after `fileText` has written it.
 *
 * @example jsonInFile('{"PORT":80}', 'env') // '{"PORT":"80"}'
 */
export function jsonInFile(json: string, format: FileFormat): string {
  return format === 'env' ? JSON.stringify(withTexts(JSON.parse(json))) : json
}

/** Indentation grows with the square of the depth. A deeper value is written as one line of JSON, which is YAML too. */
const INDENTED_DEPTH_MAX = 32

/**
 * The text of a file with this content.
 *
 * @example await fileText('{"burst":100}', 'yaml') // 'burst: 100\n'
 * @throws FileFault if the format cannot hold the value
 */
export async function fileText(json: string, format: FileFormat): Promise<string> {
  const value: unknown = JSON.parse(json)
  const isOneLine = (format === 'json' || format === 'yaml') && nestingOf(value) > INDENTED_DEPTH_MAX
  const written = isOneLine ? `${json}\n` : (await loaders[format]()).format(value)
  const bytes = Buffer.from(written)
  if (bytes.length > FILE_BYTES_MAX)
    throw new FileFault(`the file would have ${bytes.length} bytes; at most ${FILE_BYTES_MAX} are read`)
  // A file that does not round-trip would show up as a change in the next pass.
  const readBack = await jsonOf(bytes, format).catch((error: Error) => {
    throw new FileFault(`the file would not be valid: ${error.message}`)
  })
  if (readBack !== jsonInFile(json, format))
    throw new FileFault(`${format.toUpperCase()} cannot hold this value as it is`)
  return written
}

/** @throws FileFault, with the line if it is known: `line 3: not UTF-8; save the file as UTF-8` */
export function textIn(bytes: Uint8Array): string {
  try {
    return textOf(bytes)
  } catch (error) {
    throw error instanceof EncodingError ? new FileFault(error.message, error.line) : error
  }
}
