/**
 * The report of the public API: the declarations of all entry points, as API Extractor writes them.
 * `npm run api:report` writes vivarium.api.md anew, and report.test.ts fails while that file is stale.
 *
 * One generated entry file has each entry point as a namespace. So a type counts as exported if any entry point has it.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor'
import { root } from '../../support/built.ts'
import { removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'

export const REPORT_FILE = join(import.meta.dirname, 'vivarium.api.md')

/** `Client` and `Peer` are aliases of these, so that importing the package does not load their code. */
const LOADED_CLASSES = ['Client_2', 'OpenedPeer']

export interface Report {
  readonly text: string
  /** Types that a public signature names and no entry point exports, and errors of the compiler. */
  readonly problems: readonly string[]
}

/** The built file of each entry point, by a name such as `vivarium_transports_tcp`. */
export function entryPoints(): Map<string, string> {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const modules = Object.entries<{ readonly default?: string }>(exports).flatMap(([name, { default: file }]) =>
    file === undefined ? [] : [[`vivarium${name.slice(1)}`.replaceAll(/\W/g, '_'), file] as const],
  )
  return new Map(modules)
}

/** Reads the declarations in `dist/modules/`. */
export function makeReport(): Report {
  const folder = temporaryFolder(join(root, 'dist', 'api-'))
  try {
    const lines = [...entryPoints()].map(
      ([name, file]) =>
        `import * as ${name} from '../modules/${relative('dist', file).replaceAll(sep, '/')}'\nexport { ${name} }\n`,
    )
    writeFileSync(join(folder, 'index.d.ts'), lines.join(''))
    const errors: string[] = []
    Extractor.invoke(configFor(folder), {
      localBuild: true,
      messageCallback(message) {
        message.handled = true
        const isOwn = !message.sourceFilePath?.includes('node_modules')
        if (isOwn && message.logLevel === ExtractorLogLevel.Error) errors.push(message.formatMessageWithLocation(root))
      },
    })
    const text = readFileSync(join(folder, 'vivarium.api.md'), 'utf8')
    return { text, problems: errors.filter(error => !needsNoExport(error, text)) }
  } finally {
    removeFolder(folder)
  }
}

/** A constant is no type: a signature names one only to derive a type, such as the keys of a table. */
function needsNoExport(error: string, report: string): boolean {
  const name = /ae-forgotten-export\) The symbol "(\w+)"/.exec(error)?.[1]
  return name !== undefined && (LOADED_CLASSES.includes(name) || report.includes(`\nconst ${name}:`))
}

function configFor(folder: string): ExtractorConfig {
  const entry = join(folder, 'index.d.ts')
  const compilerOptions = {
    target: 'es2022',
    lib: ['es2023', 'esnext.disposable'],
    module: 'nodenext',
    types: ['node'],
    strict: true,
    exactOptionalPropertyTypes: true,
  }
  const [error, none] = [{ logLevel: ExtractorLogLevel.Error }, { logLevel: ExtractorLogLevel.None }]
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(root, 'package.json'),
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: entry,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions, files: [entry] } },
      apiReport: {
        enabled: true,
        includeForgottenExports: true,
        reportFileName: 'vivarium',
        reportFolder: folder,
        reportTempFolder: join(folder, 'new'),
      },
      messages: {
        compilerMessageReporting: { default: error },
        extractorMessageReporting: { default: none, 'ae-forgotten-export': error },
        tsdocMessageReporting: { default: none },
      },
    },
  })
}
