/**
 * With a validator, `ConfigModule` exports only the variables that the validator returns. A schema drops those that it
 * does not know. `ConfigModule` does not tell which files it has read, so this looks at the files of the usual names.
 */
import { namesIn, smallFile } from '../../start/files.ts'

/** `@nestjs/config` has this provider only with a validator. */
export const VALIDATED = 'VALIDATED_ENV_LOADER'

const FOLDERS = ['', 'config/', 'env/']
const STAGES = /prod|stag|dev|test/

/** Says which `VIVARIUM_` variables of a file are missing in the environment. It shows no value. */
export function droppedVariables(): string | undefined {
  for (const file of FOLDERS.flatMap(envFilesIn)) {
    const lines = `${smallFile(file) ?? ''}`.matchAll(/^[ \t\ufeff]*(?:export +)?(\w+) *= *["']?([^\s"'#]+).*$/gm)
    const variables = [...lines].map(([, name, value]) => ({ name: name!, value: value!, given: process.env[name!] }))
    const dropped = variables.filter(({ name, given }) => name.startsWith('VIVARIUM_') && given === undefined)
    const known = variables.filter(({ given }) => given !== undefined)
    const same = known.filter(({ value, given }) => given!.startsWith(value)).length
    if (dropped.length > 0 && wasRead(file, same, known.length - same))
      return (
        `the validator of ConfigModule has dropped ${dropped.map(({ name }) => name).join(', ')} of ${file}. ` +
        'Let it return the VIVARIUM_ variables'
      )
  }
  return undefined
}

/** By how many of its values the environment has. The files of several stages often share most of them. */
function wasRead(file: string, same: number, different: number): boolean {
  const stage = STAGES.exec(file)?.[0]
  const { NODE_ENV = 'development' } = process.env
  const isForOtherStage = stage !== undefined && !NODE_ENV.includes(stage)
  return isForOtherStage ? same > 0 && different === 0 : same >= different
}

function envFilesIn(folder: string): string[] {
  const names = namesIn(folder || '.').filter(name => /^\.env\b|\.env$/.test(name))
  return names.filter(name => !/example|sample|template|dist/.test(name)).map(name => folder + name)
}
