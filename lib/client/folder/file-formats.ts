/**
 * Converts files of every format to JSON text and back. A znode holds JSON, whatever the format of its file.
 *
 * - A value that JSON cannot hold exactly is an error, because the change would go unnoticed.
 * - The parsers of YAML and TOML load when the first such file appears.
 */
import { formatEnv, parseEnv } from './env-file.js'
import { FileFault } from './file-fault.js'
import type { FileFormat } from './file-names.js'
import { textOf } from './file-text.js'
import { parseJson } from './strict-json.js'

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
