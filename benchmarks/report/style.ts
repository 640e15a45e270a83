/** The style of the report's page, light and dark. */
import { CONTESTANTS } from '../contestants.js'

export const style = `
:root { color-scheme: light dark; --ink: #1d2330; --soft: #5d6675; --paper: #fff; --line: #d9dde4;
  --connect: var(--vivarium); --node-zookeeper-client: #9a6fd0; --zookeeper-native: #b08a1e; --Redis: #d0506a;
  --start: #7aa82c; --minimal: var(--soft); --PostgreSQL: #9a6fd0;
  --in-memory: var(--vivarium); --on-disks: var(--embedded); --bare: var(--soft); --former: #b08a1e;
  --tcp: var(--LTS); --ipc: var(--start); --memory: #b08a1e;
  --vivarium: #0a7f5a; --embedded: #3fb58a; --ZooKeeper: #c0562b; --etcd: #3b6fc9; --LTS: #2c8593 }
@media (prefers-color-scheme: dark) { :root { --ink: #e6e9ef; --soft: #a0a9b8; --paper: #14171d; --line: #343a46;
  --vivarium: #35c491; --embedded: #93e0c2; --ZooKeeper: #f0905f; --etcd: #86abf2; --LTS: #6cc9d8 } }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--paper); max-width: 70rem;
  margin: 2rem auto; padding: 0 1rem }
h2 { margin-top: 2.5rem }
code { white-space: pre-wrap }
table { border-collapse: collapse; display: block; overflow-x: auto }
th, td { text-align: left; padding: .3rem .8rem .3rem 0; border-bottom: 1px solid var(--line) }
td { font-variant-numeric: tabular-nums }
.plots { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 24rem), 1fr)); gap: 1.5rem }
figure { margin: 0 }
figcaption { font-weight: 600 }
svg { width: 100%; font-size: 12px }
svg text { fill: var(--soft) }
svg .grid { stroke: var(--line) }
svg polyline { fill: none; stroke-width: 2 }
svg .in { fill: #fff }
.legend { display: flex; flex-wrap: wrap; gap: 1.2rem; list-style: none; padding: 0 }
.legend li::before { content: ''; display: inline-block; width: .9em; height: .9em; margin-right: .4em;
  border-radius: .2em; background: var(--colour) }
${CONTESTANTS.map(who => `.${who} { --colour: var(--${who}) }`).join('\n')}
svg polyline { stroke: var(--colour) }
svg circle { fill: var(--colour) }
${['#0a7f5a', '#3b6fc9', '#b0582f', '#7a5ab5', '#2c8593', '#a3487f', '#6b7a2f', '#6a7280'].map((colour, at) => `svg .part${at} { fill: ${colour} }`).join('\n')}
`
