/** Where the site is built from, and where it goes. */
import { join } from 'node:path'

export const site = import.meta.dirname
export const root = join(site, '..')
/** The Markdown that VitePress reads: the pages, laid out as in the package, and the API reference in `api/`. */
export const pages = join(site, 'pages')
export const output = join(site, 'dist')
