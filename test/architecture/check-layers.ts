/** Checks source texts against the rules of layers.ts. Returns the violations as sentences. */
import { dirname, posix } from 'node:path'
import {
  bannedInCore,
  clockAndRandom,
  importedOnlyBy,
  integrationTestsMay,
  type Layer,
  layers,
  mayUseClockAndRandom,
} from './layers.ts'
import { importsOf, lineAt, maskCommentsAndStrings } from './source-text.ts'

export function filesOf({ name, files }: Layer): readonly string[] {
  return files ?? [`lib/${name}/`]
}

export function layerOf(path: string): Layer | undefined {
  let best: Layer | undefined
  let length = 0
  for (const layer of layers) {
    for (const files of filesOf(layer)) {
      const inside = files.endsWith('/') ? path.startsWith(files) : path === files
      if (inside && files.length > length) {
        best = layer
        length = files.length
      }
    }
  }
  return best
}

/** @param path from the root of the repository, with slashes. */
export function importViolations(path: string, source: string): string[] {
  const layer = layerOf(path)
  if (layer === undefined) return [`${path}: belongs to no layer; give it one in test/architecture/layers.ts`]
  const violations: string[] = []
  for (const { from, typeOnly, line } of importsOf(source)) {
    const target = from.startsWith('.') ? layerOf(posix.join(dirname(path), from))?.name : packageOf(from)
    const allowed =
      target !== undefined &&
      (target === layer.name ||
        isAllowedModel(layer, target, typeOnly) ||
        matches(layer.may, target) ||
        (typeOnly && matches(layer.mayAsType ?? [], target))) &&
      (target === layer.name || matches(importedOnlyBy.get(target) ?? [layer.name], layer.name))
    if (allowed) continue
    const asType = !typeOnly && target !== undefined && matches(layer.mayAsType ?? [], target)
    violations.push(
      `${path}:${line}: ${layer.name} must not import ${target ?? 'what belongs to no layer'} ('${from}')` +
        (asType ? ' other than by import type' : ''),
    )
  }
  return violations
}

/**
 * Reports the imports of an integration test that a refactoring of the product could break.
 * @param entryPoints the sources of the package's `exports`
 */
export function integrationViolations(path: string, source: string, entryPoints: readonly string[]): string[] {
  return importsOf(source).flatMap(({ from, line }) => {
    const target = posix.join(dirname(path), from)
    if (!from.startsWith('.') || matches([...entryPoints, ...integrationTestsMay], target)) return []
    return `${path}:${line}: imports ${target}. Use an entry point or test/support/, or move it to test/components/`
  })
}

/** Reports words that the rules ban from code in this place. */
export function wordViolations(path: string, source: string): string[] {
  const masked = maskCommentsAndStrings(source)
  const violations: string[] = []
  const search = (patterns: readonly RegExp[], why: string) => {
    for (const pattern of patterns) {
      for (const match of masked.matchAll(pattern)) {
        violations.push(`${path}:${lineAt(source, match.index)}: '${match[0]}' ${why}`)
      }
    }
  }
  if (path.startsWith('lib/core/')) {
    search(bannedInCore, 'has no place in the core')
  } else if (path.startsWith('lib/') && ![...mayUseClockAndRandom.keys()].some(free => path.startsWith(free))) {
    search(clockAndRandom, 'belongs into platform/clock.ts or platform/random.ts')
  }
  search([/(?<![.\w$])export\s+default(?![\w$])/g, /\bas\s+default\b/g], 'is a default export')
  return violations
}

/** An index.ts only re-exports names from other files. */
export function indexViolations(path: string, source: string): string[] {
  if (!path.endsWith('/index.ts')) return []
  const rest = maskCommentsAndStrings(source).replace(/\bexport\s+(?:type\s+)?\{[^{}]*\}\s*from\s*(['"])\s*\1;?/g, '')
  return rest.trim() === '' ? [] : [`${path}: holds more than named re-exports: ${rest.trim().slice(0, 60)}`]
}

function packageOf(specifier: string): string {
  if (specifier.startsWith('node:')) return specifier
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/')
}

function matches(patterns: readonly string[], name: string): boolean {
  return patterns.some(
    pattern => pattern === '*' || pattern === name || (pattern.endsWith('*') && name.startsWith(pattern.slice(0, -1))),
  )
}

/** The admin page may use only the types of the model, because the browser loads no other folder. */
function isAllowedModel(layer: Layer, target: string, typeOnly: boolean): boolean {
  return target === 'model' && (typeOnly || layer.name !== 'monitoring/admin/page')
}
