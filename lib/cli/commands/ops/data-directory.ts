/** `vivarium inspect`, `fsck` and `recover`: the commands for the data directory of a stopped peer. */
import { hasCode } from '../../../model/errors.ts'
import { command } from '../../command.ts'
import { exitCodeOfSignal, TRY_AGAIN, USAGE } from '../../exit-codes.ts'

const operands = [{ name: 'DIRECTORY', kind: 'file' }] as const
const usage = { [USAGE]: 'wrong arguments, or no data directory' }
const REFUSALS = ['DATA_CORRUPT', 'DATA_TOO_NEW', 'DATA_DIR_LOCKED'] as const

export const inspect = command({
  name: 'inspect',
  summary: 'shows what the directory holds',
  operands,
  flags: { log: { help: 'shows every transaction too' } },
  examples: ['vivarium inspect ./data/1 --log'],
  exitCodes: { 1: 'a peer would refuse the directory', ...usage, [TRY_AGAIN]: 'not checked: it cannot be read here' },
  exitCodeOf: error =>
    hasCode(error, 'BAD_ARGUMENTS') ? USAGE : REFUSALS.some(code => hasCode(error, code)) ? 1 : TRY_AGAIN,
  async run({ operands: [directory], flags: { log = false }, out }) {
    exitOnSignals()
    const { inspect } = await import('../../offline/inspect.ts')
    for await (const line of inspect(directory!, { log })) out.line(line)
  },
})

export const fsck = command({
  name: 'fsck',
  summary: 'checks the directory, and changes nothing',
  operands,
  flags: {},
  examples: ['vivarium fsck ./data/1'],
  exitCodes: {
    0: 'sound',
    1: 'repairable, at startup or from the other members',
    2: 'damaged',
    ...usage,
    [TRY_AGAIN]: 'not checked: in use, unreadable, or the check itself has failed',
  },
  exitCodeOf: error => (hasCode(error, 'BAD_ARGUMENTS') ? USAGE : TRY_AGAIN),
  async run({ operands: [directory], out }) {
    exitOnSignals()
    const { fsck } = await import('../../offline/fsck.ts')
    const { verdict, lines } = await fsck(directory!)
    for (const line of lines) out.line(line)
    return { sound: 0, mendable: 1, damaged: 2 }[verdict]
  },
})

export const recover = command({
  name: 'recover',
  summary: 'bootstraps a new ensemble from it, after the permanent loss of a majority',
  operands,
  flags: {
    'accept-loss-after': { value: 'ZXID', required: true, help: 'the "last intact" of fsck' },
    ensemble: { value: 'NAME', required: true, help: 'the name of the new ensemble' },
    yes: { help: 'performs the recovery; without it the command is a dry run' },
  },
  examples: ['vivarium recover ./data/1 --accept-loss-after 0x20000000c --ensemble shop-2 --yes'],
  exitCodes: { 1: 'refused' },
  exitCodeOf: () => 1,
  async run({ operands: [directory], flags, out }) {
    exitOnSignals()
    const { recover } = await import('../../offline/recover.ts')
    const options = { acceptLossAfter: flags['accept-loss-after']!, ensemble: flags.ensemble!, yes: flags.yes === true }
    for await (const line of recover(directory!, options)) out.line(line)
  },
})

/** process.exit() removes the temporary folders. The default action of a signal does not. */
function exitOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => process.exit(exitCodeOfSignal(signal)))
}
