/** What the report's page adds to the style of `vivarium bench`: a colour for each contestant, and bars. */
import { CONTESTANTS, SHAPES } from '../contestants.ts'

export const style = `
:root { --connect: var(--vivarium); --node-zookeeper-client: #9a6fd0; --zookeeper-native: #b08a1e; --Redis: #d0506a;
  --start: #7aa82c; --minimal: var(--soft); --PostgreSQL: #9a6fd0;
  --file-store: var(--vivarium); --disks: var(--embedded); --bare: var(--soft); --former: #b08a1e;
  --serve: var(--vivarium); --postgres-store: var(--vivarium); --s3-store: var(--start);
  --disks-store: var(--start); --ipc: var(--start); --memory: #b08a1e;
  ${SHAPES.map(shape => `--${shape}: var(--vivarium);`).join(' ')}
  --vivarium: #0a7f5a; --embedded: #3fb58a; --ZooKeeper: #c0562b; --etcd: #3b6fc9; --tcp: #2c8593 }
@media (prefers-color-scheme: dark) {
  :root { --vivarium: #35c491; --embedded: #93e0c2; --ZooKeeper: #f0905f; --etcd: #86abf2; --tcp: #6cc9d8 } }
${CONTESTANTS.map(who => `.${who} { --colour: var(--${who}) }`).join('\n')}
svg rect { fill: var(--colour) }
svg .range { stroke: var(--ink) }
`
