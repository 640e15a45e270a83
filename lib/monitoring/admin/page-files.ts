/**
 * The files of the admin page. Its script is page/, which tsc compiles to ES modules that a browser loads as they are.
 * Only names in that folder's listing are served, so no request can name another file.
 */
import { readdir, readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { Refusal } from './http-answers.js'
import { ICON } from './page-shell.js'
import { STYLE } from './page-style.js'

type File = readonly [type: string, text: string]

/** In CommonJS `import.meta` is empty. */
const here = (import.meta as { url?: string }).url ?? pathToFileURL(__filename).href

export class PageFiles {
  #scripts: ReadonlyMap<string, File> | undefined

  async get(name: string): Promise<File> {
    if (name === 'style.css') return ['text/css', STYLE]
    if (name === 'icon.svg') return ['image/svg+xml', ICON]
    this.#scripts ??= await readScripts().catch((error: Error) => {
      throw new Refusal(500, 'NO_SCRIPT', `The page needs the built package vivarium on disk (${codeOf(error)}).`)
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

function codeOf(error: NodeJS.ErrnoException): string {
  return error.code ?? error.name
}
