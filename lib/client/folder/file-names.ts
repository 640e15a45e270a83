/** Which files are configuration. The same rule holds in both directions, so a sync touches no other file or znode. */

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
