/** Divides the test files into lanes. Each command of CONTRIBUTING.md runs some of the lanes. */
import { readdirSync } from 'node:fs'
import { join, sep } from 'node:path'
import { root } from '../built.js'

/** Beginnings of paths below test/. The longest one that matches decides. */
export const lanes = {
  /** `npm run test:unit`: in memory and from source. */
  unit: ['architecture/', 'unit/'],
  /** `npm test` adds these: disks, ports, processes and the build. They need only Node.js. */
  integration: ['docs/', 'integration/', 'release/golden/', 'simulation/'],
  /** `npm run test:extended`: they search, or need other programs, the registry or the history of Git. */
  extended: [
    'faults/',
    'release/',
    'zookeeper/',
    // These search many seeds or states, or inject a fault at every point.
    'simulation/campaign/shrink',
    'simulation/channels/',
    'simulation/fleet/',
    'simulation/host/host',
    'simulation/members/',
    'simulation/mutants/',
    'simulation/recipes/',
    'simulation/seeds',
    'simulation/small-scope/',
    'integration/process/many-cycles',
    'integration/storage/leveldb/crash-',
    'integration/storage/leveldb/kill',
    // These use ZooKeeper, Chromium, OpenSSL, promtool or other shells.
    'docs/certificates-page',
    'docs/client-tls-page',
    'docs/feature-flags',
    'docs/monitoring',
    'integration/admin/browser',
    'integration/channels/apache-faults',
    'integration/channels/real-time',
    'integration/cli/operations',
    'integration/cli/serve',
    'integration/cli/terminal',
    'integration/client-port/key-store',
    'integration/connect/dialects',
  ],
  /** `npm run lint`: rules for the text of pages and comments. */
  prose: ['docs/prose/'],
} satisfies Record<string, readonly string[]>

export type Lane = keyof typeof lanes

/** @param path below test/, with slashes */
export function laneOf(path: string): Lane | undefined {
  return Object.entries(lanes)
    .flatMap(([lane, beginnings]) => beginnings.map(beginning => ({ lane: lane as Lane, beginning })))
    .filter(({ beginning }) => path.startsWith(beginning))
    .sort((a, b) => b.beginning.length - a.beginning.length)[0]?.lane
}

/** All test files, by their paths below test/. */
export function testFiles(): string[] {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter(path => path.endsWith('.test.ts'))
    .map(path => path.replaceAll(sep, '/'))
    .sort()
}
