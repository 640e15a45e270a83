/** Copies the manual for VitePress: the README, the indexes and the change log, and all that their links lead to. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { entryPoints } from './entry-points.ts'
import { pages, root } from './folders.ts'

const LINK = /(```[\s\S]*?```|`[^`\n]*`)|\]\(([^)\s#:]+)(#[^)\s]*)?\)/g
const IMAGE = /\.(svg|webp)$/
const LANGUAGES: Record<string, string> = { service: 'ini', cjs: 'js', mjs: 'js' }

/** The Markdown file that shows a file or folder of the package. */
function pageOf(path: string): string {
  if (posix.basename(path) === 'README.md') return posix.join(posix.dirname(path), 'index.md')
  return path.endsWith('.md') ? path : `${path.replace(/\/$/, '')}.md`
}

export function copyManual(): void {
  cpSync(join(root, 'docs'), join(pages, 'docs'), { recursive: true, filter: path => !/\.(md|json|yml)$/.test(path) })
  const reached = new Set(['README.md', 'docs/README.md', 'docs/internals/README.md', 'CHANGELOG.md'])
  for (const path of reached) {
    const text = markdownOf(path).replaceAll(LINK, (whole, code?: string, link = '', anchor = '') => {
      if (code !== undefined || IMAGE.test(link)) return whole
      const target = posix.join(posix.dirname(path), link)
      if (existsSync(join(root, target))) reached.add(target)
      return `](${pageOf(link)}${anchor})`
    })
    const file = join(pages, pageOf(path))
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, path === 'docs/reference/api.md' ? withLinksToApi(text) : text)
  }
}

/** A browser would download a source file, so it gets a page. A folder gets a list of its files. */
function markdownOf(path: string): string {
  const file = join(root, path)
  const heading = `---\nsearch: false\n---\n\n# ${path}\n\n`
  if (statSync(file).isDirectory()) {
    const names = readdirSync(file).filter(name => !name.startsWith('.') && name !== 'node_modules')
    return heading + names.map(name => `- [\`${name}\`](${posix.basename(path)}/${name})\n`).join('')
  }
  const text = readFileSync(file, 'utf8')
  if (path.endsWith('.md')) return text
  const extension = posix.extname(path).slice(1)
  return `${heading}\`\`\`\`${LANGUAGES[extension] ?? extension}\n${text}\`\`\`\`\n`
}

function withLinksToApi(page: string): string {
  return page.replaceAll(/^\| `([^`]+)` \|/gm, (whole, name) =>
    entryPoints.has(name) ? `| [\`${name}\`](/api/${name}/index.md) |` : whole,
  )
}
