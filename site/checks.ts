/** Checks the built site. The check of VitePress knows neither anchors nor the links of the sidebar. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { output } from './folders.ts'

const ORIGIN = 'http://site.invalid'

const found = (html: string, pattern: RegExp): string[] => [...html.matchAll(pattern)].map(match => match[1]!)
const htmlOf = (path: string): string => readFileSync(join(output, path), 'utf8')

export function deadLinks(): string[] {
  const paths = readdirSync(output, { recursive: true, encoding: 'utf8' }).filter(path => path.endsWith('.html'))
  const pages = new Map(paths.map(path => [`/${path.replaceAll(sep, '/')}`, htmlOf(path)]))
  const anchors = new Map([...pages].map(([path, html]) => [path, new Set(found(html, / id="([^"]+)"/g))]))
  const isDead = ({ origin, pathname, hash }: URL): boolean => {
    if (origin !== ORIGIN) return false
    const path = decodeURIComponent(pathname).replace(/\/$/, '/index.html')
    if (!existsSync(join(output, path))) return true
    return hash !== '' && !anchors.get(path)?.has(decodeURIComponent(hash.slice(1)))
  }
  return [...pages].flatMap(([path, html]) =>
    [...new Set(found(html, /<(?:a|img)\b[^>]*? (?:href|src)="([^"]+)"/g))]
      .filter(link => isDead(new URL(link, ORIGIN + path)))
      .map(link => `${path} has the dead link ${link}`),
  )
}

/** An export has a page if the page of its entry point links to it by name. `deadLinks` checks that link. */
export function exportsWithoutPage(exported: ReadonlyMap<string, readonly string[]>): string[] {
  return [...exported].flatMap(([entryPoint, names]) => {
    const linked = new Set(found(htmlOf(`api/${entryPoint}/index.html`), /<a href="[^"]+\.html">([^<]+)<\/a>/g))
    return names.filter(name => !linked.has(name)).map(name => `${name} of ${entryPoint} has no page`)
  })
}
