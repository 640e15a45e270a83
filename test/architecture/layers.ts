/**
 * The architecture as data: which layer a file belongs to, and what a layer may import.
 * - The longest matching entry of `files` decides.
 * - Files of one layer may import each other.
 * - A `reason` explains an exception or an entry that is not obvious.
 *
 * If the test complains, move the code rather than the rule.
 */

export interface Layer {
  readonly name: string
  /** Folders (ending in a slash) or files, from the root of the repository. */
  readonly files: readonly string[]
  /** Names of layers, `parent/*` for all layers below a name, and packages or `node:` modules. */
  readonly may: readonly string[]
  /** Allowed with `import type` only. */
  readonly mayAsType?: readonly string[]
  readonly reason?: string
}

/**
 * Contracts that all of core uses: the unions, and the interfaces for time and chance. They are types, without code.
 */
const CORE_WORDS = ['core/contracts', 'core/messages']
const STATE = ['core/tree', 'core/session', 'core/watch']

export const layers: readonly Layer[] = [
  { name: 'model', files: ['lib/model/'], may: [] },
  { name: 'model/crc32', files: ['lib/model/crc32.ts'], may: ['node:zlib'], reason: 'a pure function, for long input' },

  {
    name: 'core/contracts',
    files: [
      'lib/core/input.ts',
      'lib/core/effect.ts',
      'lib/core/audited.ts',
      'lib/model/random.ts',
      'lib/core/outbox.ts',
      'lib/core/protocol-options.ts',
      'lib/core/peer-status.ts',
    ],
    may: ['model'],
    mayAsType: ['core/messages'],
    reason: 'what the parts of the core agree on; outbox.ts collects effects for whoever decides them',
  },
  {
    name: 'core/messages',
    files: ['lib/model/messages/messages.ts'],
    may: ['model'],
    reason: 'all that peers say to each other, the election included: the words, without the protocol beside them',
  },
  { name: 'core/quorum', files: ['lib/core/quorum/'], may: ['model'], mayAsType: CORE_WORDS },
  { name: 'core/membership', files: ['lib/core/quorum/'], may: ['model', 'core/quorum'], mayAsType: CORE_WORDS },
  { name: 'core/table', files: ['lib/core/table/'], may: ['model', 'model/crc32'] },
  { name: 'core/tree', files: ['lib/core/tree/'], may: ['model', 'model/crc32', 'core/table'], mayAsType: CORE_WORDS },
  { name: 'core/session', files: ['lib/core/session/'], may: ['model'], mayAsType: CORE_WORDS },
  { name: 'core/watch', files: ['lib/core/watch/'], may: ['model'], mayAsType: CORE_WORDS },
  { name: 'core/election', files: ['lib/core/election/'], may: ['model', 'core/quorum'], mayAsType: CORE_WORDS },
  { name: 'core/zab', files: ['lib/core/zab/'], may: ['model', 'core/quorum'], mayAsType: CORE_WORDS },
  {
    name: 'core/replica',
    files: ['lib/core/replica.ts'],
    may: ['model', 'core/tree', 'core/session'],
    mayAsType: CORE_WORDS,
  },
  {
    name: 'core/operations',
    files: ['lib/core/operations/'],
    may: ['model', 'core/replica', 'core/membership', ...STATE],
    mayAsType: CORE_WORDS,
  },
  {
    name: 'core/housekeeping',
    files: ['lib/core/pipeline/leader/housekeeping.ts', 'lib/core/pipeline/leader/reaper.ts'],
    may: ['model', 'core/session', 'core/tree'],
    mayAsType: CORE_WORDS,
    reason: "the leader's chores on the state; kept below the pipeline, whose leader side does them",
  },
  {
    name: 'core/pipeline',
    files: ['lib/core/pipeline/'],
    may: ['model', 'core/operations', 'core/housekeeping', 'core/replica', 'core/membership', 'core/quorum', ...STATE],
    mayAsType: CORE_WORDS,
  },
  {
    name: 'core/roof',
    files: ['lib/core/'],
    may: ['model', 'core/*'],
    reason:
      'roles, the table of links and the like: every file directly in core that no other entry names joins the parts',
  },
  { name: 'core/peer', files: ['lib/core/peer.ts'], may: ['model', 'core/*'] },

  {
    name: 'codec',
    files: ['lib/model/codec/'],
    may: ['model', 'model/crc32', 'codec/*', 'node:buffer'],
    mayAsType: ['core/messages'],
    reason: 'node:buffer: bytes and UTF-8, no input or output',
  },
  { name: 'codec/cbor', files: ['lib/model/codec/cbor.ts'], may: ['model', 'codec', 'cbor-x'] },
  { name: 'codec/checksum', files: ['lib/model/codec/checksum.ts'], may: ['model', 'model/crc32'] },
  { name: 'transport', files: ['lib/platform/transport/'], may: ['model'] },
  {
    name: 'transport/listener',
    files: ['lib/platform/transport/listener.ts', 'lib/platform/transport/socket-file.ts'],
    may: ['model', 'node:events', 'node:fs', 'node:net'],
    reason: 'the client port and the transports over sockets listen in one way',
  },
  {
    name: 'storage/contract',
    files: [
      'lib/storage/storage.ts',
      'lib/storage/home.ts',
      'lib/storage/storage-order.ts',
      'lib/storage/log-ranges.ts',
      'lib/storage/log-retention.ts',
      'lib/storage/znode-history.ts',
      'lib/storage/log-validator.ts',
    ],
    may: ['model'],
    reason: 'with the contract stands what every implementation checks in the same way',
  },
  {
    name: 'storage/index',
    files: ['lib/storage/index.ts'],
    may: ['model', 'codec', 'storage/contract', 'storage/memory'],
  },
  {
    name: 'storage/memory',
    files: ['lib/storage/memory/'],
    may: ['model', 'codec', 'codec/checksum', 'storage/contract', 'node:crypto'],
    reason: 'node:crypto: the incarnation of a new store must not repeat',
  },
  {
    name: 'storage/level',
    files: ['lib/storage/level/'],
    may: [
      'model',
      'codec',
      'codec/checksum',
      'storage/contract',
      'core/tree',
      'model/crc32',
      'storage/level/owner',
      'level',
      'node:fs',
      'node:fs/promises',
      'node:path',
      'node:crypto',
      'node:module',
    ],
    reason:
      'core/tree: a start fills the table of the replica while it reads; the durable mark is a file of its own beside the databases; node:crypto as in storage/memory; node:module finds LevelDB in a bundle',
  },
  {
    name: 'storage/level/owner',
    files: ['lib/storage/level/directory/file-lock.ts', 'lib/storage/level/directory/directory-owner.ts'],
    may: ['storage/level', 'node:*'],
    reason: 'a lock on a file, which Node takes by a command or a socket, and the machine that has it',
  },
  {
    name: 'tracing',
    files: ['lib/platform/tracing/'],
    may: ['model', 'node:diagnostics_channel'],
    reason: 'spans only leave: without a subscriber nothing is published, so the simulation is not affected',
  },
  { name: 'client', files: ['lib/client/'], may: ['model', 'tracing', 'rxjs'] },
  { name: 'settings', files: ['lib/client/settings/'], may: ['model', 'client', 'rxjs'] },
  {
    name: 'recipes',
    files: ['lib/recipes/'],
    may: ['model', 'client', 'recipes/cron-times', 'rxjs', 'node:os'],
    reason: 'node:os: a contender is named after its host',
  },
  {
    name: 'recipes/cron-times',
    files: ['lib/recipes/schedule/cron-times.ts'],
    may: ['client', 'croner'],
    reason: 'croner loads with the first schedule',
  },
  {
    name: 'folder',
    files: ['lib/client/folder/'],
    may: ['model', 'client', 'folder/*', 'node:buffer', 'node:fs', 'node:fs/promises', 'node:path'],
    reason: 'configuration files are on disk; the rest of the client touches none',
  },
  {
    name: 'folder/yaml',
    files: ['lib/client/folder/yaml-file.ts'],
    may: ['folder', 'yaml'],
    reason: 'yaml loads with the first such file',
  },
  {
    name: 'folder/toml',
    files: ['lib/client/folder/toml-file.ts'],
    may: ['folder', 'smol-toml'],
    reason: 'smol-toml loads with the first such file',
  },
  {
    name: 'host',
    files: ['lib/host/'],
    may: [
      'model',
      'core/*',
      'codec',
      'storage/contract',
      'transport',
      'client',
      'auth',
      'backup',
      'host/*',
      'metrics',
      'tracing',
      'rxjs',
    ],
    reason: 'rxjs: a Peer shows status$, leader$ and members$ as observables',
  },
  {
    name: 'host/clock',
    files: ['lib/platform/clock.ts', 'lib/platform/suspend-aware-clock.ts'],
    may: ['client', 'node:os', 'node:perf_hooks'],
    reason: 'node:os: how long the machine has been up, with the time that it slept',
  },
  { name: 'host/random', files: ['lib/platform/random.ts'], may: ['core/contracts', 'node:crypto'] },
  {
    name: 'host/pool-probe',
    files: ['lib/platform/pool-probe.ts'],
    may: ['node:crypto', 'node:perf_hooks'],
    reason: "node:crypto: a job for libuv's pool that touches no file",
  },
  {
    name: 'host/process-facts',
    files: ['lib/platform/process-facts.ts'],
    may: ['node:fs/promises', 'node:os'],
    reason: 'what a four-letter word tells of the process: it is shown and decides nothing',
  },
  {
    name: 'jute',
    files: ['lib/zookeeper/'],
    may: [
      'model',
      'client',
      'auth',
      'transport',
      'transport/listener',

      'node:crypto',
      'node:dns/promises',
      'node:fs',
      'node:fs/promises',
      'node:net',
      'node:path',
      'node:tls',
      'node:http',
      'node:stream/promises',
    ],
    reason: 'of transport it takes the frames: the same four bytes of length',
  },
  {
    name: 'jute/client',
    files: ['lib/zookeeper/client/'],
    may: [
      'model',
      'client',
      'auth',
      'jute',
      'transport',
      'host',
      'host/clock',
      'host/random',
      'node:dns/promises',
      'node:net',
      'node:tls',
    ],
    reason: 'of the host it takes the logger, the order of deliveries, and the clock and chance of the system',
  },
  {
    name: 'migration',
    files: ['lib/cli/migration/'],
    may: [
      'model',
      'client',
      'jute',
      'core/tree',
      'core/replica',
      'storage/level',
      'storage/memory',
      'node:buffer',
      'node:fs',
      'node:fs/promises',
      'node:path',
      'node:zlib',
    ],
    reason: "reads ZooKeeper's files, and writes a data directory",
  },
  {
    name: 'fleet',
    files: ['lib/host/'],
    may: ['model', 'core/*', 'codec', 'storage/contract', 'transport', 'client', 'host'],
    mayAsType: ['host/clock'],
    reason: 'joining and autopilot work through ports, so the simulation runs them',
  },
  {
    name: 'backup',
    files: ['lib/host/backup/'],
    may: [
      'model',
      'client',
      'codec',
      'codec/checksum',
      'core/tree',
      'core/session',
      'model/crc32',
      'node:buffer',
      'node:crypto',
      'node:stream',
      'node:stream/promises',
    ],
    mayAsType: ['host', 'host/clock', 'migration', 'storage/contract'],
    reason: 'node:crypto: the cipher, and a salt that must not repeat',
  },
  {
    name: 'metrics',
    files: ['lib/host/metrics/'],
    may: ['model', 'node:perf_hooks', 'node:v8'],
    mayAsType: ['core/contracts', 'client', 'host', 'host/clock'],
    reason: 'meters watch the host and decide nothing; node:perf_hooks and node:v8 tell of the event loop and the heap',
  },
  {
    name: 'opentelemetry',
    files: ['lib/monitoring/opentelemetry/'],
    may: ['model', 'metrics', 'tracing', '@opentelemetry/api'],
    mayAsType: ['host'],
    reason: 'an entry point of its own, since its package is an optional peer dependency',
  },
  { name: 'health', files: ['lib/monitoring/'], may: ['model'] },
  {
    name: 'http',
    files: ['lib/monitoring/'],
    may: ['model', 'admin', 'health', 'metrics'],
    reason: 'an entry point of its own: an application without these routes loads none',
  },
  {
    name: 'admin',
    files: ['lib/monitoring/admin/'],
    may: [
      'model',
      'client',
      'host',
      'host/clock',
      'jute/client',
      'node:crypto',
      'node:fs/promises',
      'node:module',
      'node:net',
      'node:url',
    ],
    mayAsType: ['admin/page', 'node:http'],
    reason: "node:module and node:fs/promises find and read the page's script",
  },
  {
    name: 'admin/page',
    files: ['lib/monitoring/admin/page/'],
    may: [],
    mayAsType: ['model'],
    reason: 'it runs in a browser, which loads only this folder',
  },
  { name: 'auth', files: ['lib/platform/auth/'], may: ['model', 'node:crypto'] },
  {
    name: 'thread',
    files: ['lib/host/thread/'],
    may: ['model', 'client', 'host', 'metrics', 'tracing', 'transport', 'transports/stream'],
    mayAsType: ['host/clock'],
    reason: 'both ends work over any message port, so the simulation runs them',
  },
  {
    name: 'testing',
    files: ['lib/testing/'],
    may: [
      'model',
      'auth',
      'core/*',
      'host',
      'host/*',
      'storage/contract',
      'storage/memory',
      'transport',
      'client',
      'fleet',
      'transports/memory',
    ],
  },
  {
    name: 'testing/compliance',
    files: ['lib/testing/compliance/'],
    may: [
      'model',
      'transport',
      'storage/contract',
      'storage/memory',
      'host/clock',
      'node:assert/strict',
      'node:stream',
    ],
    reason: 'node:assert/strict: every test runner reports its errors',
  },
  {
    name: 'rim',
    files: ['lib/index.ts', 'lib/peer.ts', 'lib/cli/', 'lib/host/thread/node/'],
    may: ['*'],
    reason: 'the rim chooses implementations',
  },
  { name: 'compose', files: ['lib/compose.ts'], may: ['*'] },

  {
    name: 'transports/stream',
    files: ['transports/'],
    may: ['model', 'transport', 'transport/listener', 'node:*'],
    reason: 'what tcp and ipc share: framing over a byte stream',
  },
  { name: 'transports/tcp', files: ['transports/tcp/'], may: ['model', 'transport', 'transports/stream', 'node:*'] },
  {
    name: 'transports/ipc',
    files: ['transports/ipc/'],
    may: ['model', 'transport', 'transport/listener', 'transports/stream', 'node:*'],
  },
  { name: 'transports/memory', files: ['transports/memory/'], may: ['model', 'transport', 'node:*'] },
]

/** Layers that only these layers may import, whatever the table above says. */
export const importedOnlyBy: ReadonlyMap<string, readonly string[]> = new Map([
  ['compose', ['rim']],
  // No part of core imports `core/peer`, which is its top layer.
  ['core/peer', ['host', 'testing', 'compose', 'rim']],
  // An entry point of its own: who needs no recipes loads none. The commands lock and elect need them.
  ['recipes', ['rim']],
  // Nothing else may load its optional package.
  ['opentelemetry', []],
])

/** Banned in the code of lib/core/: a step is synchronous, and time and chance are arguments. */
export const bannedInCore: readonly RegExp[] = [
  /(?<![.\w$])(?:async|await|Promise|setTimeout|setInterval|setImmediate|queueMicrotask)(?![\w$])/g,
  /(?<![.\w$])(?:Date|performance|process|console|globalThis)(?![\w$])/g,
  /(?<![.\w$])Math\s*\.\s*random(?![\w$])/g,
]

/** In the rest of lib/, only these files may use the clock and random numbers. */
export const clockAndChance: readonly RegExp[] = [
  /(?<![.\w$])(?:Date\s*\.\s*now|new\s+Date\s*\(\s*\)|performance\s*\.\s*now|Math\s*\.\s*random)(?![\w$])/g,
  /(?<![.\w$])(?:setTimeout|setInterval)(?![\w$])/g,
]
export const mayTouchClockAndChance: ReadonlyMap<string, string> = new Map([
  ['lib/platform/clock.ts', 'the clock'],
  ['lib/platform/random.ts', 'chance'],
  ['lib/cli/', 'the rim'],
  ['lib/monitoring/admin/page/', 'it runs in a browser'],
  [
    'lib/storage/level/log/durable-watermark.ts',
    'holds a write back for some 50 ms; nothing that a peer decides depends on it',
  ],
])

export const bannedFileNames: readonly string[] = ['utils.ts', 'types.ts', 'helpers.ts', 'constants.ts']

export const LINES_MAX = 300
/** Files longer than LINES_MAX, each with the reason. If the reason names a second idea, split the file there. */
export const longFiles: ReadonlyMap<string, string> = new Map([
  ['lib/model/codec/message-codec.ts', 'one table: a row a message, its bytes written and read side by side'],
  ['lib/client/client.ts', 'the public API on one page: one short method an operation, most of it documentation'],
  ['lib/host/peer.ts', 'the public API of a peer on one page, most of it documentation'],
  [
    'lib/core/peer.ts',
    'the only way in: a row for every input, and what each step ends with; the parts it ties stand in files of their own',
  ],
  [
    'lib/core/roles.ts',
    'one state machine: every transition of a peer on one page; what each role does stands elsewhere',
  ],
  [
    'lib/core/zab/learner.ts',
    'one relationship with one leader, stage by stage; taking its history could stand by itself',
  ],
  ['lib/testing/virtual/wire.ts', 'one end of a connection: what is sent, arrives and ends has one state'],
  ['lib/storage/level/level-storage.ts', 'every method of the contract Storage, over one shared state'],
])
