import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { slug } from 'github-slugger'
import { type DefaultTheme, defineConfig } from 'vitepress'
import { entryPoints } from '../entry-points.ts'
import { output, pages, root } from '../folders.ts'

const { version, description } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

/** The sections of the index, docs/README.md, each with the pages of its table. */
function sections(): DefaultTheme.SidebarItem[] {
  const [, ...parts] = readFileSync(join(pages, 'docs/index.md'), 'utf8').split(/^## /m)
  const withPages = parts.filter(part => /^\| \[/m.test(part))
  return withPages.map(part => ({
    text: part.split('\n', 1)[0]!,
    collapsed: false,
    items: [...part.matchAll(/^\| \[(.+?)\]\((.+?)\)/gm)].map(([, text, link]) => ({
      text: text!.replaceAll('`', ''),
      link: posix.join('/docs', link!),
    })),
  }))
}

/** The weight of a section in the search. VitePress sends this function to the browser as text. */
function boostDocument(id: string): number {
  if (/^\/api\/.*#(examples?|returns|parameters|type-parameters|constructors?)(-\d+)?$/.test(id)) return 0.2
  if (/^\/docs\/(guide|concepts)/.test(id)) return 2
  return /^\/(docs\/internals|lib|benchmarks)\//.test(id) ? 0.5 : 1
}

// biome-ignore lint/style/noDefaultExport: VitePress reads the default export.
export default defineConfig({
  title: 'vivarium',
  description,
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  srcDir: pages,
  outDir: output,
  // checks.ts finds them, and dead anchors too.
  ignoreDeadLinks: true,
  metaChunk: true,
  markdown: {
    // The pages are written for GitHub: its anchors, and no attributes in braces.
    anchor: { slugify: heading => slug(heading) },
    attrs: { disable: true },
    languageAlias: { jsonl: 'json', dockerfile: 'docker' },
    config(markdown) {
      // Vue would evaluate {{ … }} in inline code.
      markdown.renderer.rules.code_inline = (tokens, index) =>
        `<code v-pre>${markdown.utils.escapeHtml(tokens[index]!.content)}</code>`
    },
  },
  // The search index is one large file, which a browser loads only for a search.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/', activeMatch: '^/docs/' },
      { text: 'API', link: '/api/vivarium/', activeMatch: '^/api/' },
      { text: 'Internals', link: '/docs/internals/' },
      { text: version, link: '/CHANGELOG' },
    ],
    sidebar: {
      '/api/': [
        { text: 'Entry points', items: [...entryPoints.keys()].sort().map(text => ({ text, link: `/api/${text}/` })) },
      ],
      '/': sections(),
    },
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: { searchOptions: { boostDocument } } } },
  },
})
