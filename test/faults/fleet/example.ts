/** Where the stand-ins find the files of examples/deploy, and the programs that these files name. */
import { basename, join } from 'node:path'
import { root } from '../../support/built.ts'
import { checkout, node } from './site.ts'

export function exampleFile(name: string): string {
  return join(root, 'examples/deploy', name)
}

/** The command with this Node.js, and with the built example in place of the installed one. */
export function installed(command: readonly string[]): string[] {
  return command.map(word => {
    if (word.endsWith('.js')) return join(checkout, 'dist/examples/deploy', basename(word))
    return basename(word) === 'node' ? node : word
  })
}
