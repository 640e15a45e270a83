/** The version of this package, from its package.json. */
import { existsSync, readFileSync } from 'node:fs'

export function versionOfPackage(): string {
  // In dist/, this file is one folder deeper than in the sources.
  const pages = ['../../package.json', '../../../package.json'].map(page => new URL(page, import.meta.url))
  const page = pages.find(each => existsSync(each) && JSON.parse(readFileSync(each, 'utf8')).name === 'vivarium')
  return page === undefined ? 'unknown' : (JSON.parse(readFileSync(page, 'utf8')).version as string)
}
