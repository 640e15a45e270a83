/**
 * Compares the declarations of two releases, and lists what a program of the earlier one could trip over.
 * It follows every export into its members, parameters and results, and knows which side makes each value:
 * - What the package makes keeps its members, and they stay required. It may get new members and new literals.
 * - What a program makes gets no required member, and keeps its literals. That covers every interface that it can
 *   implement and pass in.
 */
// The project's own compiler has no API.
import ts from '../../../node_modules/@microsoft/api-extractor/node_modules/typescript/lib/typescript.js'

type Maker = 'package' | 'program'

/** The declaration file of each entry point, by its name. */
export type EntryPoints = ReadonlyMap<string, string>

const { SignatureKind, SymbolFlags, TypeFlags } = ts
/** Generic types can nest without an end. */
const DEPTH_MAX = 9

const OPTIONS = { strict: true, module: ts.ModuleKind.NodeNext, target: ts.ScriptTarget.ESNext, types: ['node'] }
/** All comparisons read the same declarations of the present package and of its dependencies. */
const parsed = new Map<string, ts.SourceFile | undefined>()
const reader = ts.createCompilerHost(OPTIONS)
const host: ts.CompilerHost = {
  ...reader,
  getSourceFile(file, ...rest) {
    if (!parsed.has(file)) parsed.set(file, reader.getSourceFile(file, ...rest))
    return parsed.get(file)
  },
}

export function apiBreaks(earlier: EntryPoints, present: EntryPoints): string[] {
  const program = ts.createProgram([...earlier.values(), ...present.values()], OPTIONS, host)
  const checker = program.getTypeChecker()
  const exportsOf = (file: string | undefined) => {
    const module = file === undefined ? undefined : checker.getSymbolAtLocation(program.getSourceFile(file)!)
    return new Map((module ? checker.getExportsOfModule(module) : []).map(each => [each.name, each]))
  }
  const comparison = new Comparison(checker)
  // The values come first: they show which types a program makes.
  for (const kind of [SymbolFlags.Value, SymbolFlags.Type]) {
    for (const [entry, file] of earlier) {
      const now = exportsOf(present.get(entry))
      for (const [name, symbol] of exportsOf(file)) comparison.addExport(name, kind, symbol, now.get(name))
    }
    comparison.run()
  }
  return [...comparison.breaks].sort()
}

interface Pair {
  readonly path: string
  readonly before: ts.Type
  readonly after: ts.Type
  readonly maker: Maker
  readonly depth: number
}

class Comparison {
  readonly breaks = new Set<string>()
  readonly #checker: ts.TypeChecker
  /** Breadth first, so that each break has its shortest path. */
  readonly #queue: Pair[] = []
  readonly #seen = { package: new Map<ts.Type, Set<ts.Type>>(), program: new Map<ts.Type, Set<ts.Type>>() }

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker
  }

  addExport(path: string, kind: ts.SymbolFlags, earlier: ts.Symbol, present: ts.Symbol | undefined): void {
    const [before, after] = [this.#exported(earlier, kind), present && this.#exported(present, kind)]
    if (before === undefined) return
    if (after === undefined) this.breaks.add(`${path} is not exported`)
    else if (!this.#seen.program.has(before)) this.#queue.push({ path, before, after, maker: 'package', depth: 0 })
  }

  /** Undefined if the export is not of this kind. */
  #exported(symbol: ts.Symbol, kind: ts.SymbolFlags): ts.Type | undefined {
    const checker = this.#checker
    const target = symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
    if (!(target.flags & kind)) return undefined
    if (kind === SymbolFlags.Type) return checker.getDeclaredTypeOfSymbol(target)
    return symbol.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) ? undefined : this.#typeOf(target)
  }

  run(): void {
    for (const pair of this.#queue) {
      const { before, after, maker, depth } = pair
      const seen = this.#seen[maker].get(before) ?? new Set()
      if (before === after || seen.has(after) || depth > DEPTH_MAX) continue
      this.#seen[maker].set(before, seen.add(after))
      if (before.isUnion() || after.isUnion() || !isObject(before) || !isObject(after)) this.#compareChoices(pair)
      else this.#compareObjects(pair)
    }
    this.#queue.length = 0
  }

  #compareChoices(pair: Pair): void {
    const { path, before, after, maker } = pair
    if ((before.flags | after.flags) & (TypeFlags.Instantiable | TypeFlags.Any | TypeFlags.Never)) return
    const [were, are] = [before, after].map(type => (type.isUnion() ? type.types : [type])) as [ts.Type[], ts.Type[]]
    const accepts = (targets: ts.Type[], source: ts.Type) =>
      targets.some(each => this.#checker.isTypeAssignableTo(source, each))
    for (const was of were) {
      const successor = isObject(was) ? this.#successor(was, are.filter(isObject)) : undefined
      if (successor !== undefined) this.#add(pair, path, was, successor)
      else if ((maker === 'program' || was.isLiteral()) && !(was.flags & TypeFlags.Instantiable) && !accepts(are, was))
        this.breaks.add(`${path} has lost ${this.#text(was)}`)
    }
    if (maker === 'program') return
    for (const is of are.filter(each => !isObject(each) && !each.isLiteral() && !(each.flags & TypeFlags.Instantiable)))
      if (!accepts(were, is)) this.breaks.add(`${path} may be ${this.#text(is)}`)
  }

  /** The member of a union that has the most in common with an earlier one, by its text and those of its members. */
  #successor(was: ts.Type, candidates: ts.Type[]): ts.Type | undefined {
    const traits = (type: ts.Type) => [
      this.#text(type),
      ...type.getProperties().flatMap(each => [each.name, `${each.name}: ${this.#text(this.#typeOf(each))}`]),
    ]
    if (candidates.length < 2 || candidates.includes(was)) return candidates.includes(was) ? was : candidates[0]
    const own = new Set(traits(was))
    const score = (type: ts.Type) => traits(type).reduce((sum, trait) => sum + (own.has(trait) ? 1 : -0.01), 0)
    return candidates.map(type => [type, score(type)] as const).sort(([, a], [, b]) => b - a)[0]![0]
  }

  #compareObjects(pair: Pair): void {
    const { before, after } = pair
    const path = isOwn(before) ? (before.aliasSymbol?.name ?? nameOf(before) ?? pair.path) : pair.path
    const takesAnyPromise = pair.maker === 'program' && nameOf(before) === 'Promise' && nameOf(after) === 'PromiseLike'
    if (!isOwn(before) && (before.symbol === after.symbol || takesAnyPromise)) {
      const [were, are] = [before, after].map(type => this.#checker.getTypeArguments(type as ts.TypeReference))
      for (const [index, was] of were!.entries()) if (are![index]) this.#add(pair, path, was, are![index])
      return
    }
    const members = (type: ts.Type) => new Map(type.getProperties().map(each => [each.name.replace(/@\d+$/, ''), each]))
    const [were, are] = [members(before), members(after)]
    // A program gets the instances of a class from the package or its constructor.
    const maker = before.symbol?.flags & SymbolFlags.Class ? 'package' : pair.maker
    for (const [name, was] of were) {
      const is = are.get(name)
      if (name.startsWith('#')) continue
      if (is === undefined) this.breaks.add(`${path}.${name} is gone`)
      else this.#add({ ...pair, maker }, `${path}.${name}`, this.#typeOf(was), this.#typeOf(is))
    }
    for (const [name, is] of maker === 'program' ? are : [])
      if (isRequired(is) && !isRequired(were.get(name))) this.breaks.add(`${path}.${name} is required`)
    for (const kind of [SignatureKind.Call, SignatureKind.Construct])
      this.#compareSignatures({ ...pair, path, maker }, kind)
    const [wasIndex, isIndex] = [before.getStringIndexType(), after.getStringIndexType()]
    if (wasIndex && isIndex) this.#add(pair, `${path}[]`, wasIndex, isIndex)
  }

  #compareSignatures(pair: Pair, kind: ts.SignatureKind): void {
    const { path, before, after, maker } = pair
    const checker = this.#checker
    const [were, are] = [before, after].map(type => checker.getSignaturesOfType(type, kind))
    const opposite = { ...pair, maker: maker === 'package' ? 'program' : 'package' } as const
    const needs = ({ parameters }: ts.Signature) =>
      parameters.filter(({ valueDeclaration: each }) => each && ts.isParameter(each) && !each.questionToken).length
    // The bundler of the declarations renames some types, such as Client to Client$1.
    const textOf = ({ parameters }: ts.Signature) =>
      String(parameters.map(each => this.#text(this.#typeOf(each)))).replaceAll(/\$\d+/g, '')
    for (const [index, was] of were!.entries()) {
      // A new overload may come first. The parameters choose among them, as in a call.
      const same = are!.find(each => textOf(each) === textOf(was))
      const is = same ?? are!.slice(index).find(each => needs(each) <= needs(was)) ?? are![index]
      if (is === undefined) this.breaks.add(`${path} has lost a signature`)
      if (is === undefined) continue
      if (maker === 'package' && needs(is) > needs(was)) this.breaks.add(`${path}() needs more arguments`)
      if (is.parameters.length < was.parameters.length) this.breaks.add(`${path}() takes fewer arguments`)
      for (const [at, parameter] of was.parameters.slice(0, is.parameters.length).entries())
        this.#add(opposite, `${path}(${parameter.name})`, this.#typeOf(parameter), this.#typeOf(is.parameters[at]!))
      this.#add(pair, `${path}()`, was.getReturnType(), is.getReturnType())
    }
  }

  #add({ maker, depth }: Pair, path: string, before: ts.Type, after: ts.Type): void {
    this.#queue.push({ path, before, after, maker, depth: depth + 1 })
  }

  #typeOf(symbol: ts.Symbol): ts.Type {
    return this.#checker.getTypeOfSymbol(symbol)
  }

  #text(type: ts.Type): string {
    return this.#checker.typeToString(type)
  }
}

/** A branded number is an intersection too, and counts as an object whose brand is compared by its name. */
function isObject(type: ts.Type): boolean {
  return (type.flags & (TypeFlags.Object | TypeFlags.Intersection)) !== 0
}

function isOwn({ symbol }: ts.Type): boolean {
  const declarations: readonly ts.Declaration[] = symbol?.declarations ?? []
  return !declarations.some(each => each.getSourceFile().fileName.includes('/node_modules/') && !isMapped(each))
}

/** `Partial` and its like are declared by the compiler, and have the members of their argument. */
function isMapped(declaration: ts.Declaration): boolean {
  return ts.isMappedTypeNode(declaration)
}

function nameOf({ symbol }: ts.Type): string | undefined {
  return symbol !== undefined && symbol.flags & (SymbolFlags.Interface | SymbolFlags.Class) ? symbol.name : undefined
}

function isRequired(member: ts.Symbol | undefined): boolean {
  return member !== undefined && !(member.flags & SymbolFlags.Optional)
}
