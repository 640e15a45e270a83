/** Writes the API reference as Markdown: TypeDoc makes a page for each entry point, and one for each export. */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Application, type Context, Converter, type SignatureReflection, type TypeDocOptions } from 'typedoc'
import type { PluginOptions } from 'typedoc-plugin-markdown'
import ts from 'typescript'
import { entryPoints } from './entry-points.ts'
import { pages, root, site } from './folders.ts'

const options: TypeDocOptions & PluginOptions = {
  plugin: [join(site, 'node_modules/typedoc-plugin-markdown/dist/index.js')],
  entryPoints: [...entryPoints.values()],
  tsconfig: join(site, 'tsconfig.api.json'),
  // `npm run typecheck` does that, with the compiler of the package.
  skipErrorChecking: true,
  name: 'API reference',
  readme: 'none',
  out: join(pages, 'api'),
  entryFileName: 'index.md',
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  excludeProtected: true,
  externalPattern: [join(root, '**/node_modules/**')],
  sort: ['static-first', 'source-order'],
  groupOrder: ['Constructors', 'Classes', 'Functions', 'Variables', 'Methods', 'Properties', '*'],
  validation: { notExported: false, invalidLink: true },
  hidePageHeader: true,
  pageTitleTemplates: { member: ({ kind, rawName }) => `${kind} ${rawName.split('<')[0]}` },
  sanitizeComments: true,
  useCodeBlocks: true,
  expandObjects: true,
  expandParameters: true,
  indexFormat: 'table',
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  tableColumnSettings: { hideDefaults: true, hideInherited: true, hideModifiers: true, hideOverrides: true },
}

/** @returns the names that each entry point exports. They come from the compiler, so they can check TypeDoc's pages. */
export async function writeApiReference(): Promise<Map<string, string[]>> {
  const typedoc = await Application.bootstrapWithPlugins(options, [])
  typedoc.converter.on(Converter.EVENT_CREATE_SIGNATURE, inheritComment)
  const modules = typedoc.getDefinedEntryPoints() ?? []
  const exported = new Map<string, string[]>()
  for (const [name, file] of entryPoints) {
    const module = modules.find(({ sourceFile }) => resolve(sourceFile.fileName) === file)
    if (module === undefined) throw new Error(`TypeDoc has not found ${file}, the source of ${name}`)
    module.displayName = name
    const checker = module.program.getTypeChecker()
    const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(module.sourceFile)!)
    exported.set(
      name,
      symbols.map(symbol => symbol.name),
    )
  }
  const project = typedoc.converter.convert(modules)
  for (const group of project.children!.flatMap(module => module.groups ?? []))
    group.children.sort((a, b) => a.name.localeCompare(b.name, 'en'))
  typedoc.validate(project)
  await typedoc.generateOutputs(project)
  if (typedoc.logger.hasErrors() || typedoc.logger.validationWarningCount > 0)
    throw new Error('TypeDoc has reported the problems above')
  // TypeDoc's own list has a column for descriptions, which entry points do not have.
  const list = [...entryPoints.keys()].sort().map(name => `- [\`${name}\`](${name}/index.md)\n`)
  writeFileSync(join(pages, 'api/index.md'), `# API reference\n\n${list.join('')}`)
  return exported
}

/**
 * Gives a member of a class the comment of the interface that it implements, as an editor does. TypeDoc does that only
 * for exported interfaces, and those that document `Client` are not exported.
 */
function inheritComment(context: Context, signature: SignatureReflection, declaration?: ts.Node): void {
  if (signature.comment !== undefined || declaration === undefined) return
  if (!ts.isClassElement(declaration) || !ts.isClassDeclaration(declaration.parent)) return
  const name = signature.parent.name
  const overloads = declaration.parent.members.filter(member => member.name?.getText() === name)
  for (const type of declaration.parent.heritageClauses?.flatMap(clause => clause.types) ?? []) {
    const documented = context.checker.getTypeAtLocation(type).getProperty(name)?.declarations ?? []
    const source = documented[overloads.indexOf(declaration)] ?? documented[0]
    const comment = source === undefined ? undefined : context.getNodeComment(source, false)
    if (comment !== undefined) signature.comment ??= comment
  }
}
