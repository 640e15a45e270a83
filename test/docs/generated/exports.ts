/** Reads the exports of each entry point, with their members and doc comments, by the compiler's API. */
import { join, posix } from 'node:path'
import {
  getCombinedModifierFlags,
  getTextOfJSDocComment,
  isClassDeclaration,
  isJSDoc,
  isTypeOnlyExportDeclaration,
  ModifierFlags,
} from 'typescript/ast'
import { API, type Checker, type Symbol as Declared, SignatureKind, SymbolFlags, type Type } from 'typescript/sync'
import { root } from '../../support/built.ts'
import { textOf } from '../page-list.ts'

export interface Described {
  readonly name: string
  readonly isCall: boolean
  /** The doc comment without its tags. Empty if there is none. */
  readonly text: string
}

export interface Export extends Described {
  readonly isValue: boolean
  /** The members of the value itself, such as `Peer.open` and `op.create`. */
  readonly statics: readonly Described[]
  /** The members of an instance. Empty for a type without methods, such as one of options. */
  readonly members: readonly Described[]
}

/** The exports of each entry point, by the name under which an application imports it. */
export function exportsOfPackage(): Map<string, Export[]> {
  const targets = Object.entries<{ readonly default?: string }>(JSON.parse(textOf('package.json')).exports)
  const entryPoints = targets.flatMap(([path, { default: built }]) =>
    built === undefined
      ? []
      : { name: posix.join('vivarium', path), file: join(root, built.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts')) },
  )
  using api = new API({ cwd: root })
  const files = entryPoints.map(({ file }) => file)
  const program = api.createProgram(files, api.parseConfigFile(join(root, 'tsconfig.json')).options)
  const { checker } = program.getProject()
  return new Map(
    entryPoints.map(({ name, file }) => {
      const symbols = checker.getExportsOfModule(checker.getSymbolOfSourceFile(file)!)
      return [name, symbols.map(symbol => exportOf(checker, symbol))]
    }),
  )
}

function exportOf(checker: Checker, exported: Declared): Export {
  const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
  const isTypeOnly = exported.declarations.some(each => isTypeOnlyExportDeclaration(each.resolve()!))
  const isValue = !isTypeOnly && (symbol.flags & SymbolFlags.Value) !== 0
  return {
    name: exported.name,
    isCall: isValue && isCallable(checker, symbol),
    text: symbol.getDocumentationComment(checker),
    isValue,
    statics: isValue ? staticsOf(checker, checker.getTypeOfSymbol(symbol)) : [],
    members: symbol.flags & SymbolFlags.Type ? membersOf(checker, checker.getDeclaredTypeOfSymbol(symbol)) : [],
  }
}

/** A constant such as `json` has the members of its interface, which are listed there. */
function staticsOf(checker: Checker, type: Type): Described[] {
  const isOfInterface = (type.getSymbol()?.flags ?? 0) & SymbolFlags.Interface
  return isOfInterface
    ? []
    : publicMembersOf(checker, type)
        .map(each => described(checker, each))
        .filter(each => each.isCall)
}

function membersOf(checker: Checker, type: Type): Described[] {
  if (checker.isArrayLikeType(type)) return [] // `FrozenArray` declares only the methods that it forbids
  const members = publicMembersOf(checker, type)
  return members.some(({ flags }) => flags & SymbolFlags.Method) ? members.map(each => described(checker, each)) : []
}

/** Leaves out what is inherited from JavaScript, Node.js or a framework. */
function publicMembersOf(checker: Checker, type: Type): Declared[] {
  return checker.getPropertiesOfType(type).filter(
    member =>
      // The compiler's name of a private field has a `#`, and that of a member with a symbol as its key has an `@`.
      !/[#@]/.test(member.name) &&
      member.declarations.some(
        each =>
          !each.path.includes('node_modules') &&
          !(getCombinedModifierFlags(each.resolve()!) & ModifierFlags.NonPublicAccessibilityModifier),
      ) &&
      !member.getJsDocTags(checker).some(({ name }) => name === 'internal'),
  )
}

function described(checker: Checker, member: Declared): Described {
  const comments = [member, ...implementedBy(checker, member)].map(commentOf)
  return { name: member.name, isCall: isCallable(checker, member), text: comments.find(Boolean) ?? '' }
}

/** The members of the same name in the interfaces of a class. `Client` has its comments there. */
function implementedBy(checker: Checker, member: Declared): Declared[] {
  const owner = member.declarations[0]!.resolve()!.parent
  const interfaces = isClassDeclaration(owner) ? (owner.heritageClauses ?? []).flatMap(({ types }) => [...types]) : []
  return interfaces.flatMap(node => checker.getPropertyOfType(checker.getTypeAtLocation(node), member.name) ?? [])
}

/** Of several overloads, the last one with a comment is the general one. */
function commentOf({ declarations }: Declared): string {
  const comments = declarations
    .filter(({ path }) => !path.includes('node_modules'))
    .map(each => getTextOfJSDocComment(each.resolve()!.jsDoc?.findLast(isJSDoc)?.comment))
  return comments.findLast(Boolean) ?? ''
}

function isCallable(checker: Checker, symbol: Declared): boolean {
  return checker.getSignaturesOfType(checker.getTypeOfSymbol(symbol), SignatureKind.Call).length > 0
}
