/** The names of everything that is measured, in the order of the columns of a table. */

/**
 * `serve` runs as `vivarium serve` does, and its client port is loaded as ZooKeeper's is.
 * `embedded` is three such peers without V8's flag, loaded from inside. `start` is three members of `start()` with its
 * defaults, loaded in the same way. `minimal` is three Node.js processes that do only the I/O of a write.
 * `vivarium` is the set-up of a question that has only one.
 */
const SERVERS = ['vivarium', 'serve', 'embedded', 'start', 'minimal', 'ZooKeeper', 'etcd'] as const
/** vivarium's `connect()`, and the packages `node-zookeeper-client` and `zookeeper`. */
export const LIBRARIES = ['connect', 'node-zookeeper-client', 'zookeeper-native'] as const
/**
 * Three instances of `start()`: in memory with such a store, on `disks` without a store, or with both as
 * `disks-store`. `bare` is `file-store` without recipes, and `former` is `file-store` with another version of vivarium.
 */
const SERVICES = ['file-store', 'former', 'disks', 'disks-store', 'postgres-store', 's3-store', 'bare'] as const
/** `file-store` with the flags for a small heap, and without. */
const HEAPS = ['flags', 'no-flags'] as const
const TRANSPORTS = ['tcp', 'ipc', 'memory'] as const
/** Ensembles of `vivarium bench`: 3, 5 or 7 voters, and three voters with 2 or 4 observers. */
export const SHAPES = ['voters-3', 'voters-5', 'voters-7', 'observers-2', 'observers-4'] as const
export const CONTESTANTS = [
  ...SERVICES,
  ...HEAPS,
  ...SERVERS,
  'PostgreSQL',
  'Redis',
  ...LIBRARIES,
  ...TRANSPORTS,
  ...SHAPES,
] as const
export type Contestant = (typeof CONTESTANTS)[number]
