/** `vivarium queue`: lists queues, and operates one. queue-operations.ts and queue-items.ts implement it. */
import type { ItemsOptions } from '../../../recipes/queue/items/listed-items.ts'
import { type Command, command, OPTIONAL_PATH, PATH, subcommand } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'

const operations = () => import('./queue-operations.ts')
const itemOperations = () => import('./queue-items.ts')
const hints = { NO_NODE: 'vivarium queue lists the queues' }
const NO_QUEUE = { 2: 'there is no queue at PATH' }
const LIST_AGAIN = 'vivarium queue items lists the items'
const NOT_CONFIRMED = { 1: 'not confirmed, so nothing was deleted' }
const askingFlags = { yes: { short: 'y', help: 'does not ask; needed without a terminal' }, ...serverFlags } as const
const itemsFlags = {
  key: { value: 'KEY', help: 'only the item of this key' },
  status: { value: 'STATE', kind: ['waiting', 'delayed', 'running'], help: 'only waiting, delayed or running items' },
  limit: { value: 'N', range: [1, 1000], help: 'lists at most this many items (100)' },
  after: { value: 'ID', help: 'continues after this item' },
  ...serverFlags,
} as const
const removeFlags = {
  running: { help: "also deletes a running item, and aborts its worker's lease" },
  ...askingFlags,
} as const

export const queueCommands: readonly Command[] = [
  command({
    name: 'queue',
    knownAs: ['queues'],
    summary: 'lists queues with their items, and shows which are paused',
    operands: [OPTIONAL_PATH],
    flags: serverFlags,
    examples: ['vivarium queue', 'vivarium queue /queues --json'],
    run: async call => (await operations()).listQueues(call),
  }),
  command({
    name: 'queue',
    summary: 'prints how many items of one queue are in each state',
    operands: [subcommand('counts'), PATH],
    flags: serverFlags,
    examples: ['vivarium queue counts /queues/mails --json | jq .waiting'],
    exitCodes: NO_QUEUE,
    hints,
    run: async call => (await operations()).showCounts(call),
  }),
  command({
    name: 'queue',
    summary: 'lists the waiting, delayed and running items of a queue',
    details:
      'The output has their values and last errors, which may be secrets.\n' +
      'If the key of a running item was put again, the value is that of the next run, and is labelled "next:".',
    operands: [subcommand('items'), PATH],
    flags: itemsFlags,
    examples: [
      'vivarium queue items /queues/mails --status running',
      'vivarium queue items /queues/covers --key album-7 --json',
    ],
    exitCodes: NO_QUEUE,
    hints,
    run: async call => (await itemOperations()).listItems(call, call.flags as ItemsOptions),
  }),
  command({
    name: 'queue',
    summary: 'deletes one item of a queue',
    details:
      'It asks first. ID and REVISION are as vivarium queue items prints them.\n' +
      'An item with a key needs its REVISION, so that a later put of that key stays.',
    operands: [subcommand('remove'), PATH, { name: 'ID' }, { name: 'REVISION', optional: true }],
    flags: removeFlags,
    writes: true,
    examples: ['vivarium queue remove /queues/mails entry-100-0000000007 4294967310 --running'],
    exitCodes: {
      ...NOT_CONFIRMED,
      2: 'there is no such queue or item',
      4: 'its key was put again',
      5: 'it is running',
    },
    hints: { NO_NODE: LIST_AGAIN, BAD_VERSION: LIST_AGAIN, NOT_EMPTY: '--running deletes it, and aborts its lease' },
    run: async call => (await itemOperations()).removeItem(call, call.flags),
  }),
  command({
    name: 'queue',
    summary: 'lets no worker take an item until the queue is resumed',
    details: 'Running items finish, and puts go on. The pause outlasts restarts.',
    operands: [subcommand('pause'), PATH],
    flags: serverFlags,
    writes: true,
    examples: ['vivarium queue pause /queues/mails'],
    hints,
    run: async call => (await operations()).setPaused(call, true),
  }),
  command({
    name: 'queue',
    summary: 'ends the pause of a queue',
    operands: [subcommand('resume'), PATH],
    flags: serverFlags,
    writes: true,
    examples: ['vivarium queue resume /queues/mails'],
    hints,
    run: async call => (await operations()).setPaused(call, false),
  }),
  command({
    name: 'queue',
    summary: 'deletes the waiting and delayed items of a queue',
    details: 'It asks first. Running items, dead letters and items that are put after the question stay.',
    operands: [subcommand('purge'), PATH],
    flags: askingFlags,
    writes: true,
    examples: ['vivarium queue purge /queues/mails', 'vivarium queue purge /queues/mails --yes --json'],
    exitCodes: NOT_CONFIRMED,
    hints,
    run: async call => (await operations()).purge(call, call.flags.yes === true),
  }),
  command({
    name: 'queue',
    summary: 'returns the dead letters of a queue to its end',
    operands: [subcommand('put-back'), PATH],
    flags: serverFlags,
    writes: true,
    examples: ['vivarium queue put-back /queues/mails'],
    hints,
    run: async call => (await operations()).putBack(call),
  }),
  command({
    name: 'queue',
    summary: 'deletes the dead letters of a queue',
    details: 'It asks first. Items that die after the question stay.',
    operands: [subcommand('discard'), PATH],
    flags: askingFlags,
    writes: true,
    examples: ['vivarium queue discard /queues/mails'],
    exitCodes: NOT_CONFIRMED,
    hints,
    run: async call => (await operations()).discard(call, call.flags.yes === true),
  }),
]
