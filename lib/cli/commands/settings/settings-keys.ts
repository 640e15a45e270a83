/** `vivarium settings get`, `set` and `unset`. */
import { command, PATH, subcommand } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'
import { keyFlags, replaceFlag } from '../znodes/check-flag.ts'

const shared = {
  name: 'settings',
  writes: true,
  flags: { ...keyFlags, ...serverFlags },
  exitCodes: {
    1: 'the check has failed, or the change is written but not confirmed',
    4: 'another client has changed the znode meanwhile, or since --revision',
    65: 'the znode has no JSON object',
  },
  hints: { BAD_VERSION: 'settings get prints the present values and their revision' },
} as const

export const settingsGet = command({
  name: 'settings',
  summary: 'prints the values that the running instances use, and where each comes from',
  details: 'Instances with the same values are shown together. Secrets and the texts of variables are hidden.',
  operands: [subcommand('get'), PATH, { name: 'KEY', repeats: true, optional: true }],
  flags: serverFlags,
  examples: ['vivarium settings get /config', 'vivarium settings get /config tls.port'],
  exitCodes: { 1: 'no instance has such settings, or the list is incomplete' },
  run: async call => (await import('./settings-values.ts')).getValues(call),
})

export const settingsSet = command({
  ...shared,
  flags: { ...replaceFlag, ...shared.flags },
  summary: 'changes keys of settings, if the running instances accept them',
  details: `Other keys stay as they are. A value is read by the type that its setting has, if the schema accepts that.
The command asks the instances that follow PATH, writes, and waits until they have applied the change.`,
  operands: [subcommand('set'), PATH, { name: 'KEY=VALUE', repeats: true }],
  examples: ['vivarium settings set /config pool=20 tls.port=8443', 'vivarium settings set /config beta=on --dry-run'],
  run: async call => (await import('./settings-change.ts')).setKeys(call),
})

export const settingsUnset = command({
  ...shared,
  summary: 'puts keys back to their defaults, if the running instances accept that',
  operands: [subcommand('unset'), PATH, { name: 'KEY', repeats: true }],
  examples: ['vivarium settings unset /config pool tls.port'],
  run: async call => (await import('./settings-change.ts')).unsetKeys(call),
})
