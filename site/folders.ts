/** Where the site is built from, and where it goes. */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const site = fileURLToPath(new URL('.', import.meta.url))
export const root = join(site, '..')
/** The Markdown that VitePress reads: the pages, laid out as in the package, and the API reference in `api/`. */
export const pages = join(site, 'pages')
export const output = join(site, 'dist')
