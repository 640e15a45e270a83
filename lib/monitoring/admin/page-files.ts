/**
 * The files of the admin page. Its script is page/, which the build bundles into one ES module.
 * Only names in that folder's listing are served, so no request can name another file.
 */
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { HOW_TO_INSTALL, resolveInstalled } from '../../platform/installed-package.ts'
import { Refusal } from './http-answers.ts'
import { STYLE } from './page-style.ts'

type File = readonly [type: string, text: string]

/** The document is the same for every request: the script adds all data. */
const PAGE = `<!doctype html>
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

  /** Rejects if the scripts are missing. The browser then shows the reason, and not an empty page. */
  async page(): Promise<File> {
    await this.get('main.js')
    return ['text/html', PAGE]
  }

  async get(name: string): Promise<File> {
    if (name === 'style.css') return ['text/css', STYLE]
    if (name === 'icon.svg') return ['image/svg+xml', ICON]
    this.#scripts ??= await readScripts().catch(({ code = 'ENOENT' }: NodeJS.ErrnoException) => {
      throw new Refusal(500, 'NO_SCRIPT', `The page cannot read its scripts (${code}). ${HOW_TO_INSTALL}`)
    })
    const file = this.#scripts.get(name)
    if (file === undefined) throw new Refusal(404, 'NOT_FOUND', 'There is no such file.')
    return file
  }
}

async function readScripts(): Promise<Map<string, File>> {
  const folder = dirname(resolveInstalled('./dist/lib/monitoring/admin/page/main.js'))
  const names = (await readdir(folder)).filter(name => name.endsWith('.js'))
  const read = async (name: string): Promise<[string, File]> => [
    name,
    ['text/javascript', await readFile(join(folder, name), 'utf8')],
  ]
  return new Map(await Promise.all(names.map(read)))
}
