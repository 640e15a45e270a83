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
[tabindex='-1']:focus { outline: none; }
.soft { color: var(--soft); }
.spoken, .skip:not(:focus) { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
.good { --tone: var(--good); --tone-bg: var(--good-bg); }
.warn { --tone: var(--warn); --tone-bg: var(--warn-bg); }
.bad { --tone: var(--bad); --tone-bg: var(--bad-bg); }
.info { --tone: var(--info); --tone-bg: var(--info-bg); }
.plain { --tone: var(--soft); --tone-bg: var(--well); }

body > header { background: var(--card); border-bottom: 1px solid var(--line); }
.bar, main { max-width: 84rem; margin: 0 auto; padding: 0 1.5rem; }
.bar, .row { display: flex; flex-wrap: wrap; align-items: center; gap: 0.5rem; }
.bar.top { padding-top: 0.8rem; gap: 0.5rem 0.75rem; }
.brand { display: flex; align-items: center; gap: 0.5rem; font-weight: 700; font-size: 1.1rem; }
.push { margin-left: auto; }
nav.bar { gap: 0 0.25rem; padding-top: 0.3rem; }
nav.bar a { padding: 0.6rem 0.75rem; color: var(--soft); font-weight: 500; text-decoration: none; }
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
.finder { flex: 0 1 26rem; }
.switch { display: flex; }
.switch button { border-radius: 0; margin-left: -1px; }
.switch :first-child { border-radius: 0.45rem 0 0 0.45rem; }
.switch :last-child { border-radius: 0 0.45rem 0.45rem 0; }
.switch [aria-pressed='true'] { z-index: 1; }
dialog.card { color: inherit; width: min(32rem, 92vw); }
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
td code, td time { white-space: nowrap; }
td > a { display: inline-block; min-width: 1.6rem; min-height: 1.6rem; }
tbody tr:hover { background: var(--well); }
.number { text-align: right; white-space: nowrap; }
.facts { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: 0.35rem 1.25rem; }
.facts > * { align-self: baseline; }
.facts dt { color: var(--soft); }
.facts dd { overflow-wrap: anywhere; }

@media (max-width: 40rem) {
  .bar, main { padding-inline: 0.75rem; }
  nav.bar { display: grid; grid-template-columns: repeat(3, 1fr); text-align: center; }
  .card { padding: 0.8rem; }
  .finder { flex: 1 0 100%; }
  button, select { padding-inline: 0.55rem; }
  th, td { padding-inline: 0.3rem; }
  td { font-size: 0.85rem; white-space: nowrap; }
}
@media (forced-colors: active) {
  .badge, .note { border: 1px solid; }
  nav.bar a[aria-current], button[aria-pressed='true'] { text-decoration: underline; }
}

.figures { display: grid; grid-template-columns: repeat(auto-fit, minmax(9rem, 1fr)); gap: 1rem; }
.figures dt { color: var(--soft); font-size: 0.87rem; }
.figures dd { font-size: 1.45rem; font-weight: 650; overflow-wrap: anywhere; }
.members { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(20rem, 100%), 1fr)); gap: 1rem; }
.members .note p { margin-top: 0.4rem; font-size: 0.93rem; }
.members > .card { border-top: 3px solid var(--tone); }

.crumbs { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0.15rem; font-size: 1.1rem; }
.crumbs a { display: inline-block; min-width: 1.6rem; padding: 0.15rem 0.3rem; border-radius: 0.3rem; }
.crumbs a:not([aria-current]):hover { background: var(--good-bg); }
.crumbs a[aria-current] { color: var(--ink); font-weight: 700; text-decoration: none; }
.crumbs li + li::before { content: '›' / ''; color: var(--soft); padding-right: 0.15rem; }
.columns { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 6fr); gap: 1rem; align-items: start; }
.children .scroll { max-height: max(16rem, 100vh - 26rem); }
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
.lanes rect { fill: var(--tone); }
.lanes .info { fill: color-mix(in srgb, var(--tone) 35%, var(--card)); }
.lanes .warn { fill: light-dark(#e09b1a, #f2c069); }
.lanes text { fill: var(--card); font-size: 0.8rem; font-weight: 600; }
.axis { grid-column: 2; display: flex; justify-content: space-between; color: var(--soft); font-size: 0.8rem; }

@media (max-width: 56rem) {
  .columns { grid-template-columns: minmax(0, 1fr); }
  .children .scroll { max-height: 45vh; }
}
`
