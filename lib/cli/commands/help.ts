/** `vivarium help`. */
import { command, commandsOf } from '../command.ts'
import { helpOf, listOf, overview } from '../help.ts'
import { refuseName } from '../run.ts'

export const help = command({
  name: 'help',
  summary: 'lists the commands, or explains one',
  operands: [{ name: 'COMMAND', kind: 'command', optional: true }],
  flags: {},
  examples: ['vivarium help create'],
  async run({ operands: [name], out, table, workingPath }) {
    if (name === undefined) return out.text(workingPath === undefined ? overview(table) : listOf(table))
    const forms = commandsOf(table).filter(command => command.name === name)
    out.text(helpOf(forms.length > 0 ? forms : refuseName(name, commandsOf(table), '')))
  },
})
