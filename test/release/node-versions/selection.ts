/**
 * The versions of Node.js, and the tests that run with each: those that depend on the runtime.
 * The core and its simulation use only the language, so they are left out.
 */

/** The lowest version that package.json allows, then the latest. Exact, so that a run can be repeated. */
export const VERSIONS: readonly string[] = ['26.0.0', '26.15.1']

export interface Part {
  /** Below test/. */
  readonly files: readonly string[]
  /** Tests of these files that take long, and need nothing more of the runtime. */
  readonly leftOut: RegExp
}

/** They run side by side, one for each core. Each should take at most 35 s on a free machine. */
export const parts: readonly Part[] = [
  {
    files: [
      'release/golden/golden.test.ts',
      'components/storage/level/directory-lock.test.ts',
      'integration/transports/tcp.test.ts',
      'components/transports/tcp/tcp-encryption.test.ts',
      'components/transports/tcp/secret-file.test.ts',
      'integration/transports/ipc.test.ts',
      'components/platform/auth/key-store.test.ts',
      'unit/model/codec/checksum.test.ts',
      'integration/ensemble/tls-peers.test.ts',
      'integration/client-port/tls-clients.test.ts',
      'integration/process/peer-in-thread.test.ts',
      'integration/client-port/client-port.test.ts',
      'integration/client-port/unix-clients.test.ts',
      'integration/tracing/channels.test.ts',
      'integration/tracing/opentelemetry.test.ts',
    ],
    leftOut: /lock of a data directory (?!holds without)|stores of Java|through a follower/,
  },
  {
    files: [
      'release/node-versions/loading.ts',
      'docs/examples.test.ts',
      'integration/cli/operations.test.ts',
      'integration/cli/ensembles.test.ts',
    ],
    leftOut: /against Apache|examples (?!single|tcp|ipc|config)/,
  },
]
