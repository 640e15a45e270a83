/**
 * Reads settings from the tree: one JSON object in a znode, a subtree of small znodes, or both.
 *
 * - `/config/gateway/tls/port` is the setting `tls.port`.
 * - A small znode holds JSON, or plain text as other tools write it.
 * - A field that release 0.12 has marked as a default of its schema sets nothing.
 * - The codec never throws. It returns a validation error that quotes no data, because they may be secret.
 */

import type { SchemaIssue } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { MirrorSnapshot } from '../mirror/mirror-snapshot.ts'
import { type Codec, json, text } from '../values/codec.ts'
import { withoutMarked } from '../values/default-marks.ts'
import { isPlainObject } from '../values/frozen.ts'
import { withoutSchema } from '../values/schema.ts'
import { isEnvFile, isYamlFile, type Naming, putEnvFile } from './file-znodes.ts'
import type { MergedSources, Origin } from './merged-sources.ts'
import { jsonReading } from './readings.ts'

/** The decoded content of a znode with the text that it was read from, or a validation error. */
export type Content =
  { readonly value: unknown; readonly source?: string; readonly error?: undefined } | { readonly error: string }

export const jsonOrText: Codec<Content> = contentOf('JSON or text', bytes => {
  const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  if (text === '') return { value: undefined }
  const value = jsonReading(withoutMarked(text))
  if (value === undefined) return { value: text, source: text }
  return typeof value === 'string' ? { value } : { value, source: text }
})

/** Wraps the application's codec. */
export function contentBy(codec: Codec<unknown>): Codec<Content> {
  return contentOf(codec.name, bytes => {
    if (withoutSchema(codec) === json) return { value: codec.decode(text.encode(withoutMarked(text.decode(bytes)))) }
    return { value: codec.decode(bytes) }
  })
}

function contentOf(name: string, read: (bytes: Uint8Array) => Content): Codec<Content> {
  const decode = (bytes: Uint8Array): Content => {
    try {
      return read(bytes)
    } catch {
      return { error: `is not ${name}` }
    }
  }
  const encode = (): never => {
    throw new TypeError('settings are only read')
  }
  return { name, encode, decode }
}

/**
 * Merges the settings of the tree into `given`. Returns the validation errors of the znodes.
 * @param znodes their names, parents first
 */
export function putTree(
  given: MergedSources,
  tree: MirrorSnapshot<Content>,
  sources: Naming & { readonly path: string },
  znodes: Iterable<string> = ['', ...tree.keys()],
): SchemaIssue[] {
  const { path } = sources
  const issues: SchemaIssue[] = []
  for (const name of znodes) {
    const znode = tree.znode(name)
    const content = znode?.value
    if (znode === undefined || content === undefined) continue
    const names = name === '' ? [] : name.split('/')
    const at = name === '' ? path : joinPath(path, name)
    const origin: Origin = { from: 'znode', at, sinceMs: znode.stat.mtime, isYaml: isYamlFile(at) }
    if (content.error !== undefined) issues.push({ path: names, message: `the znode ${at} ${content.error}` })
    else if (name === '' && content.value !== undefined && !isPlainObject(content.value))
      issues.push({ path: names, message: `the znode ${at} has no object` })
    else if (isEnvFile(at) && isPlainObject(content.value)) putEnvFile(given, names, content.value, origin, sources)
    else given.put(names, content.value, origin, name === '' ? undefined : content.source)
  }
  return issues
}
