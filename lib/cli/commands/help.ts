/** `vivarium help`. */
import { command, commandsOf } from '../command.js'
import { helpOf, listOf, overview } from '../help.js'
import { refuseName } from '../run.js'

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
