/**
 * The files of the admin page. Its script is page/, which tsc compiles to ES modules that a browser loads as they are.
 * Only names in that folder's listing are served, so no request can name another file.
 */
import { readdir, readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { Refusal } from './http-answers.js'
import { STYLE } from './page-style.js'

type File = readonly [type: string, text: string]

/** In CommonJS `import.meta` is empty. */
const here = (import.meta as { url?: string }).url ?? pathToFileURL(__filename).href

/** The document is the same for every request: the script adds all data. */
export const PAGE = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>vivarium</title>
<link rel="icon" href="-/icon.svg">
<link rel="stylesheet" href="-/style.css">
<script type="module" src="-/main.js"></script>
</head>
<body>
<noscript>The admin page needs JavaScript.</noscript>
</body>
</html>
`

const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
<rect width="32" height="32" rx="8" fill="#13795b"/>
<path d="M16 9 9 22h14z" fill="none" stroke="#fff" stroke-width="1.6" stroke-linejoin="round"/>
<g fill="#fff"><circle cx="16" cy="9.5" r="3.6"/><circle cx="9" cy="22" r="2.8"/><circle cx="23" cy="22" r="2.8"/></g>
</svg>
`

export class PageFiles {
  #scripts: ReadonlyMap<string, File> | undefined

  async get(name: string): Promise<File> {
    if (name === 'style.css') return ['text/css', STYLE]
    if (name === 'icon.svg') return ['image/svg+xml', ICON]
    this.#scripts ??= await readScripts().catch(({ code, name }: NodeJS.ErrnoException) => {
      throw new Refusal(500, 'NO_SCRIPT', `The page needs the built package vivarium on disk (${code ?? name}).`)
    })
    const file = this.#scripts.get(name)
    if (file === undefined) throw new Refusal(404, 'NOT_FOUND', 'There is no such file.')
    return file
  }
}

async function readScripts(): Promise<Map<string, File>> {
  const folder = scriptFolder()
  const names = new Set(['main.js', ...(await readdir(folder)).filter(name => name.endsWith('.js'))])
  const read = async (name: string): Promise<[string, File]> => [
    name,
    ['text/javascript', await readFile(new URL(name, folder), 'utf8')],
  ]
  return new Map(await Promise.all([...names].map(read)))
}

function scriptFolder(): URL {
  const [built] = /^.*\/dist\/(?=(?:commonjs\/)?lib\/monitoring\/admin\/page-files\.js$)/.exec(here) ?? []
  if (built !== undefined) return new URL('lib/monitoring/admin/page/', built)
  // This file runs from source, or inside an application's bundle.
  return new URL('dist/lib/monitoring/admin/page/', pathToFileURL(createRequire(here).resolve('vivarium/package.json')))
}
