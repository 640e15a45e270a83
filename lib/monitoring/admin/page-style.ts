/**
 * The style sheet of the admin page: colours for light and dark, the frame, the controls and the views.
 * It is text in a module, so that tsc alone builds the package. No state is shown by colour alone.
 */

export const STYLE = `
:root {
  color-scheme: light dark;
  --page: light-dark(#f4f6f5, #0e1312);
  --card: light-dark(#ffffff, #171e1c);
  --well: light-dark(#f4f6f5, #101615);
  --line: light-dark(#dce2df, #2a3532);
  --edge: light-dark(#7d8a85, #6b7b76);
  --ink: light-dark(#17211e, #e4ebe8);
  --soft: light-dark(#55635e, #9cada7);
  --good: light-dark(#0d6b4f, #5fd6ab);
  --good-bg: light-dark(#dff4eb, #12332a);
  --warn: light-dark(#7d4b00, #f2c069);
  --warn-bg: light-dark(#fdf0d5, #382b10);
  --bad: light-dark(#a8221b, #ff9d94);
  --bad-bg: light-dark(#fde7e4, #3d1b19);
  --info: light-dark(#1d5399, #94c0ff);
  --info-bg: light-dark(#e4eefc, #16293f);
  --good-fill: light-dark(#13795b, #5fd6ab);
  --warn-fill: light-dark(#e09b1a, #f2c069);
  --bad-fill: light-dark(#cf3b32, #ff9d94);
  --info-fill: light-dark(#7fa9e0, #4673ad);
  --mono: ui-monospace, 'SF Mono', Menlo, Consolas, 'DejaVu Sans Mono', monospace;
  font: 93.75%/1.5 system-ui, -apple-system, 'Segoe UI', Roboto, sans-serif;
}
:root[data-theme='light'] { color-scheme: light; }
:root[data-theme='dark'] { color-scheme: dark; }
* { box-sizing: border-box; }
[hidden], .read-only .changes { display: none !important; }
body { margin: 0; background: var(--page); color: var(--ink); }
h1, h2, h3, p, dl, dd, pre { margin: 0; }
h1 { font-size: 1.45rem; letter-spacing: -0.01em; overflow-wrap: anywhere; }
h2 { font-size: 1.02rem; overflow-wrap: anywhere; }
h3 { font-size: 0.87rem; color: var(--soft); }
ul, ol { margin: 0; padding: 0; list-style: none; }
a { color: var(--good); text-underline-offset: 0.2em; }
td a, h2 a { text-decoration-color: var(--line); }
a:hover { text-decoration-color: currentColor; }
code, pre, textarea, .name { font-family: var(--mono); font-size: 0.9em; }
.name { white-space: pre-wrap; overflow-wrap: anywhere; }
:focus-visible { outline: 2px solid var(--info); outline-offset: 2px; }
:is(h1, h2, h3, .note, [role='status']):focus { outline: none; }
.soft { color: var(--soft); }
.stale { filter: grayscale(1); }
.spoken, .skip:not(:focus) { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
.good { --tone: var(--good); --tone-bg: var(--good-bg); --fill: var(--good-fill); }
.warn { --tone: var(--warn); --tone-bg: var(--warn-bg); --fill: var(--warn-fill); }
.bad { --tone: var(--bad); --tone-bg: var(--bad-bg); --fill: var(--bad-fill); }
.info { --tone: var(--info); --tone-bg: var(--info-bg); --fill: var(--info-fill); }
.plain { --tone: var(--soft); --tone-bg: var(--well); --fill: var(--edge); }

body > header { background: var(--card); border-bottom: 1px solid var(--line); }
.bar, main { max-width: 84rem; margin: 0 auto; padding: 0 1.5rem; }
.bar, .row { display: flex; flex-wrap: wrap; align-items: center; gap: 0.5rem; }
.bar.top { padding-top: 0.8rem; gap: 0.5rem 0.75rem; }
.brand { display: flex; align-items: center; gap: 0.5rem; font-weight: 700; font-size: 1.1rem; }
.push { margin-left: auto; }
.first { order: -1; }
nav.bar { gap: 0 0.25rem; padding-top: 0.3rem; }
nav.bar a { padding: 0.6rem 0.75rem; color: var(--soft); font-weight: 500; text-decoration: none; }
nav.bar a[href^='#/tree'] { margin-left: auto; }
nav.bar a:hover { color: var(--ink); }
nav.bar a[aria-current] { color: var(--ink); box-shadow: inset 0 -2px var(--good); }
main { padding-block: 1.5rem 3rem; }
.stack { display: grid; grid-template-columns: minmax(0, 1fr); gap: 1rem; align-content: start; }
.stack > div:empty { display: none; }
.card { background: var(--card); border: 1px solid var(--line); border-radius: 0.7rem; padding: 1rem 1.15rem; }
.card.stack, form.stack { gap: 0.75rem; }
.sign-in { max-width: 26rem; margin: 12vh auto 0; }

button, input, select, textarea { color: inherit; border: 1px solid var(--edge); border-radius: 0.45rem; }
button, input, select { font: inherit; min-height: 2.15rem; padding: 0.2rem 0.75rem; background: var(--card); }
button { cursor: pointer; font-weight: 500; }
button:hover { background: var(--well); }
button[aria-pressed='true'] { background: var(--good-bg); border-color: var(--good); color: var(--good); }
button.primary { background: var(--good); border-color: var(--good); color: var(--card); }
button.danger { color: var(--bad); }
button:disabled, button[aria-disabled='true'] { opacity: 0.5; cursor: default; }
input { min-width: 0; width: 100%; }
::placeholder { color: var(--soft); }
label { display: grid; gap: 0.2rem; color: var(--soft); font-size: 0.87rem; }
label > * { color: var(--ink); font-size: 1rem; }
label > textarea { width: 100%; padding: 0.75rem; background: var(--well); resize: vertical; font-size: 0.9rem; }
fieldset { display: grid; gap: 0.4rem; min-width: 0; margin: 0; border: 1px solid var(--line); border-radius: 0.45rem; }
.choice { grid-template-columns: 1.5rem minmax(0, 1fr); align-items: center; gap: 0.5rem; }
.choice input { margin: 0; }
.finder { flex: 0 1 26rem; }
.switch { display: flex; }
.switch button { border-radius: 0; margin-left: -1px; }
.switch :first-child { border-radius: 0.45rem 0 0 0.45rem; }
.switch :last-child { border-radius: 0 0.45rem 0.45rem 0; }
.switch [aria-pressed='true'] { z-index: 1; }
dialog.card { color: inherit; width: min(36rem, 92vw); }
dialog::backdrop { background: #0009; }

.badge { display: inline-block; padding: 0.08rem 0.6rem; border-radius: 1rem; font: 600 0.8rem/1.6 system-ui; }
.badge, .note { background: var(--tone-bg); }
.badge, .note strong { color: var(--tone); }
.badge { white-space: nowrap; }
.note { padding: 0.6rem 0.8rem; border-left: 3px solid var(--tone); border-radius: 0.35rem; overflow-wrap: anywhere; }
.scroll { overflow: auto; position: relative; }
table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { padding: 0.42rem 0.6rem; text-align: left; vertical-align: baseline; }
th { color: var(--soft); font-size: 0.8rem; font-weight: 600; white-space: nowrap; }
td { border-top: 1px solid var(--line); }
td:has(.name) { min-width: 7rem; }
/* A table shares its width by the longest texts, so one long error would squeeze the other columns. */
td > :is(p, div):not(.actions) { max-width: 30rem; }
td code, td time { white-space: nowrap; }
td a { display: inline-block; min-width: 1.6rem; min-height: 1.6rem; vertical-align: top; }
td a .badge { text-decoration: underline; }
tbody tr:hover td { background: var(--well); }
.actions { display: flex; justify-content: flex-end; gap: 0.4rem; white-space: nowrap; }
.actions button { min-height: 1.9rem; padding-block: 0; font-size: 0.9rem; }
table:has(.actions) th:last-child { text-align: right; }
td:has(> .actions), table:has(.actions) th:last-child { position: sticky; right: 0; background: var(--card); }
.item-id { font-size: 0.8rem; }
.error { color: var(--bad); }
td .error { min-width: 12rem; white-space: normal; }
.number { text-align: right; white-space: nowrap; }
.facts { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: 0.35rem 1.25rem; }
.facts > * { align-self: baseline; }
.facts dt { color: var(--soft); }
.facts dd { overflow-wrap: anywhere; }

@media (max-width: 40rem) {
  .bar, main { padding-inline: 0.75rem; }
  .bar.top { padding-top: 0.4rem; gap: 0.25rem 0.4rem; font-size: 0.87rem; }
  .bar.top .row { gap: 0.25rem; }
  .brand > span { display: none; }
  nav.bar { flex-wrap: nowrap; padding-top: 0; overflow-x: auto; scrollbar-width: thin; white-space: nowrap; }
  nav.bar a, nav.bar a[href^='#/tree'] { margin: 0; padding: 0.5rem 0.45rem; outline-offset: -2px; }
  .card { padding: 0.8rem; }
  td:has(> .actions), table:has(.actions) th:last-child { position: static; }
  .finder { flex: 1 0 100%; }
  button, select { padding-inline: 0.55rem; }
  th, td { padding-inline: 0.3rem; }
  td { font-size: 0.85rem; }
}
@media (forced-colors: active) {
  .badge, .note { border: 1px solid; }
  nav.bar a[aria-current], button[aria-pressed='true'], [aria-selected='true'] .name { text-decoration: underline; }
}

.figures { display: flex; flex-wrap: wrap; justify-content: space-around; gap: 0.5rem 1.5rem; text-align: center; }
.figures dt { color: var(--soft); font-size: 0.87rem; }
.figures dd, .answer { font-size: 1.35rem; font-weight: 650; line-height: 1.3; font-variant-numeric: tabular-nums; }
.legend { display: flex; flex-wrap: wrap; justify-content: center; gap: 0 1rem; color: var(--soft); font-size: 0.8rem; }
.swatch { display: inline-block; width: 0.75rem; height: 0.75rem; margin-right: 0.35rem; vertical-align: -0.1em; }
.swatch { border-radius: 0.2rem; background: var(--fill); forced-color-adjust: none; }
.axis { grid-column: 2; display: flex; justify-content: space-between; color: var(--soft); font-size: 0.8rem; }
.empty { padding-block: 3rem; text-align: center; overflow-wrap: anywhere; }

.verdicts, .members { display: grid; gap: 1rem; }
.verdicts, .members { grid-template-columns: repeat(auto-fit, minmax(min(22rem, 100%), 1fr)); }
.verdict { background: var(--tone-bg); border-color: color-mix(in srgb, var(--tone) 25%, var(--tone-bg)); }
.verdict.plain { background: var(--card); }
.verdict h2 { color: var(--soft); font-size: 0.87rem; font-weight: 500; }
.verdict .answer { color: var(--tone); }
.members > .card { border-top: 3px solid var(--fill); }
.pictures { display: grid; grid-template-columns: minmax(0, 1fr) minmax(0, 2fr); gap: 1rem; }
.pictures .stack { align-content: stretch; }
.pictures .card { align-content: space-between; gap: 0.4rem; }
.pictures .empty { align-content: center; }
.ensemble { width: 100%; max-height: 17rem; font-size: 15px; }
.ensemble circle { fill: var(--tone-bg); stroke: var(--fill); stroke-width: 2; }
.ensemble text { fill: var(--soft); text-anchor: middle; dominant-baseline: central; }
.ensemble .id { fill: var(--tone); font-weight: 700; }
.ensemble .leader circle { fill: var(--tone); }
.ensemble .leader .id { fill: var(--card); }
.ensemble line { stroke: var(--fill); stroke-width: 2; }
.ensemble line.down { stroke-dasharray: 5 5; }
.up { --fill: var(--edge); }
.down { --fill: var(--bad-fill); }
.swatch.line { width: 1.4rem; height: 0; border-top: 2px solid var(--fill); border-radius: 0; vertical-align: 0.25em; }
.swatch.line { background: none; }
.swatch.line.down { border-top-style: dashed; }
.chart { display: grid; grid-template-columns: minmax(2rem, max-content) minmax(0, 1fr); gap: 0.15rem 0.5rem; }
.chart svg { width: 100%; height: 4.75rem; border-top: 1px dashed var(--line); border-bottom: 1px solid var(--edge); }
.chart path { fill: var(--fill); }
.scale { display: grid; align-content: space-between; margin-block: -0.5rem; text-align: right; }
.scale { color: var(--soft); font-size: 0.8rem; }
.writes { --fill: var(--good-fill); }
.mean { --fill: var(--info); }
.slowest { --fill: color-mix(in srgb, var(--info) 25%, var(--card)); }

.aligned table { table-layout: fixed; min-width: 36rem; }
.aligned td { white-space: normal; }
.meter { width: 100%; height: 0.6rem; border-radius: 0.3rem; background: var(--line); fill: var(--fill); }

.explorer { display: grid; grid-template-columns: minmax(0, 21rem) minmax(0, 1fr); gap: 1.25rem; align-items: start; }
.side { position: sticky; top: 1rem; }
.side .finder { flex: 1 1 8rem; margin-left: 0.5rem; }
.outline { position: relative; height: calc(100vh - 12.5rem); min-height: 12rem; padding: 0.4rem; overflow: auto; }
.outline a { display: flex; align-items: center; height: 1.85rem; padding-right: 0.5rem; border-radius: 0.35rem; }
.outline a { color: var(--ink); text-decoration: none; outline-offset: -2px; }
.outline a.soft { color: var(--soft); }
.outline a:hover { background: var(--well); }
.outline a[aria-selected='true'] { background: var(--good-bg); font-weight: 700; }
.outline .name { min-width: 3rem; overflow: hidden; white-space: pre; text-overflow: ellipsis; }
.guide { flex: none; align-self: stretch; width: 0.3rem; margin-left: 0.7rem; border-left: 1px solid var(--line); }
.twisty { flex: none; align-self: stretch; display: grid; place-content: center; width: 1.5rem; }
[aria-expanded] > .twisty::before { content: ''; width: 0.35rem; height: 0.35rem; rotate: -45deg; }
[aria-expanded] > .twisty::before { border: solid var(--soft); border-width: 0 2px 2px 0; }
[aria-expanded='true'] > .twisty::before { rotate: 45deg; }
.annotation { margin-left: auto; padding-left: 0.5rem; color: var(--soft); font-size: 0.8rem; font-weight: 400; }
.history td:nth-child(3) { width: 100%; max-width: 0; overflow: hidden; text-overflow: ellipsis; }
.history td, .history .name { white-space: nowrap; }
.children td:nth-child(2) { width: 50%; max-width: 0; overflow: hidden; text-overflow: ellipsis; }
.children td:nth-child(2), .children td:nth-child(2) .name { white-space: nowrap; }
.crumbs { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0.15rem; font-size: 1.1rem; }
.crumbs a { display: inline-block; min-width: 1.6rem; padding: 0.15rem 0.3rem; border-radius: 0.3rem; }
.crumbs a:not([aria-current]):hover { background: var(--good-bg); }
.crumbs a[aria-current] { color: var(--ink); font-weight: 700; text-decoration: none; }
.crumbs li + li::before { content: '›' / ''; color: var(--soft); padding-right: 0.15rem; }
.columns { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 6fr); gap: 1rem; align-items: start; }
.children .scroll { max-height: 26rem; }
.children .finder { flex-basis: 16rem; }
.children th { position: sticky; top: 0; background: var(--card); }
.children a { scroll-margin-top: 2.5rem; }

pre { max-height: 28rem; padding: 0.75rem; overflow: auto; background: var(--well); border-radius: 0.45rem; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; border: 1px solid var(--line); }
pre.hex { white-space: pre; font-size: 0.82rem; }
.key { color: var(--info); }
.string { color: var(--good); }
.literal { color: var(--warn); }
pre.diff { padding-inline: 0; }
.diff > * { display: block; padding-inline: 0.75rem; text-decoration: none; }
.diff ins { background: var(--good-bg); color: var(--good); }
.diff del { background: var(--bad-bg); color: var(--bad); }

.lanes { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: 0.5rem 1rem; align-items: center; }
.lanes svg { display: block; width: 100%; height: 1.9rem; border-radius: 0.35rem; background: var(--well); }
.lanes rect { fill: var(--fill); }
.lanes text { fill: var(--card); font-size: 0.8rem; font-weight: 600; }

@media (max-width: 40rem) {
  /* Each row is a block whose cells wrap, so nothing needs sideways scrolling. */
  .scroll table, .scroll tbody { display: block; min-width: 0; }
  thead { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
  tbody tr { display: flex; flex-wrap: wrap; gap: 0 0.6rem; padding-block: 0.4rem; }
  tbody tr + tr { border-top: 1px solid var(--line); }
  tbody :is(th, td), td.number, td:has(.name), td .error { min-width: 0; max-width: 100%; text-align: left; }
  tbody :is(th, td) { padding-block: 0.2rem; border: 0; white-space: normal; overflow-wrap: anywhere; }
  tbody tr > :first-child, td:has(> .meter) { width: 100%; }
  tbody tr:hover td { background: none; }
  td:empty { display: none; }
  td:not(:first-child, :has(> .actions))::before { content: attr(data-name); display: block; }
  td::before { color: var(--soft); font-size: 0.75rem; }
  td:has(> .actions) { margin-left: auto; align-self: end; }
  .actions { flex-wrap: wrap; }
  .history td:nth-child(3), .children td:nth-child(2) { width: 100%; max-width: 100%; }
  .history td:first-child { width: auto; }
  .history td:nth-child(2)::before, .history td:nth-child(3)::before { display: none; }
  .history .name { white-space: pre-wrap; }
}
@media (max-width: 56rem) {
  .columns, .pictures, .explorer { grid-template-columns: minmax(0, 1fr); }
  .side { position: static; }
  .outline { height: auto; min-height: 0; max-height: 40vh; }
}
`
