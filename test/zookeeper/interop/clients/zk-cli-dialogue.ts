/** Every command of zkCli, with what it prints against Apache ZooKeeper. `/R` stands for a znode of the test's own. */
import { type Access, IDENTITIES } from './access.ts'

export type Step = readonly [command: string, answer: string | RegExp, event?: RegExp]

/** Gives the session what it must keep when it moves: an identity, an ephemeral znode and each kind of watch. */
export const beforeTheKill = (access: Access): Step[] => [
  ...(access === 'plain' ? [['addauth digest alice:secret', ''] as const] : []),
  ['create /R', 'Created /R'],
  ['create /R/writes', 'Created /R/writes'],
  ['create -e /R/mine private auth::cdrwa', 'Created /R/mine'],
  ['create /R/a grün', 'Created /R/a'],
  ['get -w /R/a', 'grün'],
  ['ls -w /R/a', '[]'],
  ['stat -w /R/later', 'Node does not exist: /R/later'],
  ['addWatch -m PERSISTENT_RECURSIVE /R/tree', ''],
]

export function afterTheKill(access: Access): Step[] {
  const { scheme, id } = IDENTITIES[access]
  return [
    ['whoami', new RegExp(`^${scheme}: (CN=)?alice$`, 'm')],
    ['getAcl /R/mine', `'${scheme},'${id}\n: cdrwa`],
    ['get /R/mine', 'private'],
    ['getEphemerals /R', '[/R/mine]'],
    ['set /R/a blau', '', /NodeDataChanged path:.*\/a$/],
    ['create -s /R/a/n-', 'Created /R/a/n-0000000000', /NodeChildrenChanged path:.*\/a$/],
    ['create -t 3600000 /R/later', 'Created /R/later', /NodeCreated path:.*\/later$/],
    ['create -c /R/tree', 'Created /R/tree', /NodeCreated path:.*\/tree$/],
    ['create /R/tree/leaf', 'Created /R/tree/leaf', /NodeCreated path:.*\/leaf$/],
    ...DATA,
    [`setAcl /R/later ${scheme}:${id.replace('alice', 'bob')}:cdrwa`, ''],
    ['get /R/later', 'Insufficient permission : /R/later'],
    ...ADMINISTRATION,
    ...SHELL,
  ]
}

const DATA: readonly Step[] = [
  ['create /R/a', 'Node already exists: /R/a'],
  ['create /R/mine/child', 'Ephemerals cannot have children: /R/mine/child'],
  ['set -v 0 /R/a rot', 'version No is not valid : /R/a'],
  ['set -s -v 1 /R/a rot', /^dataVersion = 2$/m],
  ['get -s /R/a', /^rot\ncZxid = 0x/],
  [
    'stat /R/a',
    /cversion = 1\ndataVersion = 2\naclVersion = 0\nephemeralOwner = 0x0\ndataLength = 3\nnumChildren = 1$/,
  ],
  ['ls -s /R', /^\[a, later, mine, tree, writes\]\ncZxid/],
  ['ls -R /R/tree', '/R/tree\n/R/tree/leaf'],
  ['getAllChildrenNumber /R', '7'],
  ['sync /R', 'Sync is OK'],
  ['get -w /R/a', 'rot'],
  ['removewatches /R/a -d', '', /DataWatchRemoved path:.*\/a$/],
  ['removewatches /R/a -d', /No such watcher/],
  ['delete /R/a', 'Node not empty: /R/a'],
  ['delete -v 0 /R/a/n-0000000000', ''],
  ['deleteall /R/tree', '', /NodeDeleted path:.*\/tree$/],
]

const ADMINISTRATION: readonly Step[] = [
  ['addauth digest carol:other', ''],
  ['whoami', /^digest: carol$/m],
  ['setquota -N 2 /R/a', ''],
  ['create /R/a/one', 'Created /R/a/one'],
  ['create /R/a/two', 'Quota has exceeded : /R/a/two'],
  ['listquota /R/a', /countHardLimit=2\nOutput stat for \S+ count=2,bytes=3$/],
  ['delquota /R/a', ''],
  ['create /R/a/two', 'Created /R/a/two'],
  ['config', /^(server\.[123]=127\.0\.0\.1:\d+:\d+:participant\n){3}version=\w+$/],
  ['reconfig -remove 3', /Reconfig is disabled/],
]

const SHELL: readonly Step[] = [
  ['version', /^ZooKeeper CLI version: 3\./],
  ['printwatches on', ''],
  ['history', /^\d+ - version$/m],
  ['redo 1', /^(Node already exists: \S+)?$/],
  ['close', '', /state:Closed/],
  ['connect', '', /state:SyncConnected/],
  ['sync /R', 'Sync is OK'],
  ['ls /R', '[a, later, writes]'],
]
