/** The frame and the style of a report that is one page, light and dark. It needs no other file, and no script. */
import { asText, COLOURS } from './plots.ts'

export const PLOT_STYLE = `
:root { color-scheme: light dark; --ink: #1d2330; --soft: #5d6675; --paper: #fff; --line: #d9dde4 }
@media (prefers-color-scheme: dark) { :root { --ink: #e6e9ef; --soft: #a0a9b8; --paper: #14171d; --line: #343a46 } }
svg { font: 12px system-ui, sans-serif; background: var(--paper) }
svg text { fill: var(--soft) }
svg .grid { stroke: var(--line) }
svg .event { stroke: var(--soft); stroke-dasharray: 4 3 }
svg .band { fill: var(--colour); opacity: .25 }
svg polyline { fill: none; stroke: var(--colour); stroke-width: 2 }
svg circle { fill: var(--colour) }
${COLOURS.map((colour, at) => `.colour${at} { --colour: ${colour} }`).join('\n')}
`

const PAGE_STYLE = `
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--paper); max-width: 70rem;
  margin: 2rem auto; padding: 0 1rem }
h2 { margin-top: 2.5rem }
code { white-space: pre-wrap }
table { border-collapse: collapse; display: block; overflow-x: auto }
th, td { text-align: right; padding: .3rem 0 .3rem 1.2rem; border-bottom: 1px solid var(--line) }
th:first-child, td:first-child { text-align: left; padding-left: 0 }
td { font-variant-numeric: tabular-nums }
.plots { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(100%, 24rem), 1fr)); gap: 1.5rem }
figure { margin: 0 }
figcaption { font-weight: 600 }
svg { width: 100% }
`

/** @param body HTML */
export function documentOf(title: string, body: readonly string[], style = ''): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${asText(title)}</title>
<style>${PLOT_STYLE}${PAGE_STYLE}${style}</style>
<h1>${asText(title)}</h1>
${body.join('\n')}
</html>
`
}

/** The first row is the head. */
export function table(rows: readonly (readonly string[])[]): string {
  const cells = rows.map((row, at) => row.map(cell => `${at === 0 ? '<th>' : '<td>'}${asText(cell)}`).join(''))
  return `<table><tr>${cells.join('<tr>')}</table>`
}

export function paragraph(lines: readonly string[]): string {
  return lines.length === 0 ? '' : `<p>${lines.map(asText).join('<br>')}</p>`
}

export function section(title: string, plots: readonly string[]): string {
  return plots.length === 0 ? '' : `<h2>${asText(title)}</h2><div class="plots">${plots.join('')}</div>`
}
