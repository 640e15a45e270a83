/** The part of the admin page's style sheet that lays out single views. */

export const VIEW_STYLE = `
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
