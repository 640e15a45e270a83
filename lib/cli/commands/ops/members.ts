/** `vivarium members` and `reconfig`: show and change the members of an ensemble. */
import { formatId } from '../../../model/ids.ts'
import type { MemberEntries, MemberList } from '../../../model/members/member-entries.ts'
import { command, refuse } from '../../command.ts'
import { aligned, type Output } from '../../output.ts'
import { serverFlags } from '../../server-flags.ts'

const NUMBERS = ['weight', 'group', 'electionPort']

export const members = command({
  name: 'members',
  knownAs: ['config'],
  summary: 'prints the member list and its version',
  operands: [],
  flags: serverFlags,
  examples: ['vivarium members', 'vivarium members --json | jq -r .version'],
  async run({ connect, connection, out, signal }) {
    const fresh = (await connection()).options.readOnly !== true
    print(await (await connect()).memberList({ signal, fresh }), out)
  },
})

export const reconfig = command({
  name: 'reconfig',
  summary: 'changes the members of a running ensemble',
  details: `An ENTRY is ID=ADDRESS, then options with commas between them: role, weight, group, zone, standby,
clientAddress, secureClientAddress, electionPort. It replaces the entry with the same id.
The command prints the new list when members that have left can be stopped.`,
  operands: [],
  flags: {
    join: { value: 'ENTRY', repeats: true, help: 'adds or replaces a member; may be repeated' },
    leave: { value: 'IDS', repeats: true, help: 'removes members, like 3 or 3,4' },
    member: { value: 'ENTRY', repeats: true, help: 'a member of the whole new list; repeat it for each' },
    unchanged: { help: 'writes the current list to the log' },
    version: { value: 'HEX', help: 'only if the current list has this version' },
    ...serverFlags,
  },
  examples: [
    'vivarium reconfig --join 4=tcp://10.0.0.4:2888,role=observer --auth-file super.txt',
    'vivarium reconfig --join 4=tcp://10.0.0.4:2888 --leave 1 --version 0x100000003',
  ],
  hints: {
    NO_AUTH:
      '--auth digest:super:PASSWORD or --auth-file proves the identity of superDigest, and VIVARIUM_SASL the operator',
  },
  async run({ flags: { join, leave, member, unchanged, version }, connect, out, signal }) {
    if ([join ?? leave, member, unchanged].filter(Boolean).length !== 1)
      refuse('reconfig takes one kind of change: --join and --leave, or --member, or --unchanged')
    const change = {
      join: join && entriesOf(join),
      leave: leave?.flatMap(ids => ids.split(',').map(id => numberOf('--leave', id))),
      members: member && entriesOf(member),
      version: version === undefined ? undefined : versionOf(version),
    }
    print(await (await connect()).reconfigure({ ...change, signal }), out)
  },
})

function print(list: MemberList, out: Output): void {
  const rows = Object.entries(list.members).map(([id, { role, address, ...more }]) => {
    const options = Object.entries(more).map(option => option.join('='))
    return [id, role, address, options.sort().join()]
  })
  const table = [...aligned([['ID', 'ROLE', 'ADDRESS', 'OPTIONS'], ...rows]), `version ${formatId(list.version)}`]
  out.result(list, rows.length === 0 ? 'the server is standalone, and has no member list' : table)
}

/** Only parses; `reconfigure` validates the names and values. */
function entriesOf(texts: readonly string[]): MemberEntries {
  const entries = new Map<string, object>()
  for (const text of texts) {
    const [first, ...options] = text.split(',').map(pairOf)
    const [id, address] = first!
    if (entries.has(id)) refuse(`member ${id} is given twice`)
    entries.set(id, { ...Object.fromEntries(options.map(([name, value]) => [name, typed(name, value)])), address })
  }
  return Object.fromEntries(entries) as MemberEntries
}

function pairOf(text: string): [string, string] {
  const at = text.indexOf('=')
  if (at < 1) refuse(`${JSON.stringify(text)} has no name; an entry is like 4=tcp://10.0.0.4:2888,role=observer`)
  return [text.slice(0, at), text.slice(at + 1)]
}

function typed(name: string, value: string): unknown {
  if (NUMBERS.includes(name)) return numberOf(name, value)
  return name === 'standby' && ['true', 'false'].includes(value) ? value === 'true' : value
}

function numberOf(name: string, text: string): number {
  return /^\d+$/.test(text) ? Number(text) : refuse(`${name} takes a whole number, not ${JSON.stringify(text)}`)
}

function versionOf(text: string): bigint {
  const digits = /^(?:0x)?([\da-f]{1,16})$/i.exec(text)?.[1]
  return BigInt(`0x${digits ?? refuse('--version takes the version that vivarium members prints, like 0x100000003')}`)
}
