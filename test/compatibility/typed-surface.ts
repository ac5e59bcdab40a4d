// Lists what the public packages export, as the type checker sees it: names, members, parameters,
// options, results and string literal values.

import { join } from 'node:path'
import {
  API,
  type Checker,
  SignatureKind,
  SymbolFlags,
  type Type,
  type Symbol as TypeSymbol,
} from 'typescript/unstable/sync'
import { entriesOf, klamm } from '../../scripts/package/entries.ts'
import { repositoryRoot } from '../../scripts/repository.ts'
import { leaves, privateMethods, type Surface } from './surface.ts'

/**
 * The folders of the published packages. `@klamm/client` and `@klamm/cluster` have a part of the
 * exports of `klamm`, so a new recording lists only their names.
 */
const publicPackages = { klamm: 'library', '@klamm/client': 'client', '@klamm/cluster': 'cluster' }

/** Programs get these from a factory; their constructors take internal objects. */
const madeByFactory = new Set([
  ...['Admin', 'Consumer', 'Producer', 'PartitionStream', 'Pipeline'],
  ...['Queue', 'Worker', 'DeadLetters', 'ShareConsumer', 'ShareMessage'],
  ...['Cluster', 'Faults', 'ServiceBroker', 'Simulation'],
])

/** These members stay, but the internal objects that they take or return may change. */
const opaque = new Set(['core', 'own', ...privateMethods])

/** The maximum tree depth. Deeper members belong to exported types, which are listed separately. */
const maxDepth = 7

/**
 * Without `released`, an exported type is listed once, under its own name. With it, exactly the
 * released paths are followed, so exporting or renaming an internal type changes nothing.
 */
export function typedSurface(released?: Surface): Surface {
  const api = new API({ cwd: repositoryRoot })
  try {
    const config = join(repositoryRoot, 'tsconfig.packages.json')
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config)!
    const { checker, program } = project
    const modules = entryPoints().map(([name, path]) => {
      const module = checker.getSymbolAtLocation(program.getSourceFile(path)!)!
      const symbols = checker.getExportsOfModule(module).map(symbol => {
        const isAlias = (symbol.flags & SymbolFlags.Alias) !== 0
        return [symbol.name, isAlias ? checker.getAliasedSymbol(symbol) : symbol] as const
      })
      return [name, symbols] as const
    })
    const exported = modules.flatMap(([, symbols]) => symbols.map(([, { id }]) => id))
    const lister = new TypeLister(checker, new Set(exported))
    return new Map(
      modules.map(([name, symbols]) => {
        const guide = released && (released.get(name) ?? new Map())
        const names = leaves(symbols.flatMap(([each]) => [each, `type ${each}`]))
        return [name, lister.exports(symbols, guide ?? (name.startsWith('@') ? names : undefined))]
      }),
    )
  } finally {
    api.close()
  }
}

function entryPoints(): (readonly [name: string, path: string])[] {
  return Object.entries(publicPackages).flatMap(([name, folder]) =>
    Object.entries(entriesOf(`packages/${folder}`))
      .filter(([entry]) => entry in klamm.entries)
      .map(([entry, path]) => {
        return [entry === 'index' ? name : `${name}/${entry}`, join(repositoryRoot, path)] as const
      }),
  )
}

type Members = (readonly [name: string, type: Type | undefined])[]

class TypeLister {
  readonly #checker: Checker
  readonly #exported: ReadonlySet<number>

  constructor(checker: Checker, exported: ReadonlySet<number>) {
    this.#checker = checker
    this.#exported = exported
  }

  exports(symbols: readonly (readonly [string, TypeSymbol])[], guide?: Surface): Surface {
    const members: Members = []
    for (const [name, symbol] of symbols) {
      if (symbol.flags & SymbolFlags.Value) {
        members.push([
          name,
          madeByFactory.has(name) && !guide?.get(name)?.size
            ? undefined
            : this.#checker.getTypeOfSymbol(symbol),
        ])
      }
      if (symbol.flags & SymbolFlags.Type) {
        members.push([`type ${name}`, this.#checker.getDeclaredTypeOfSymbol(symbol)])
      }
    }
    return this.#tree(members, [], guide)
  }

  #tree(members: Members, above: readonly Type[], guide: Surface | undefined): Surface {
    const typesByName = Map.groupBy(members, ([name]) => name)
    const tree: Surface = new Map()
    for (const [name, entries] of typesByName) {
      if (guide !== undefined && !guide.has(name)) continue
      const types = entries.flatMap(([, type]) => type ?? [])
      const isLeaf =
        guide === undefined
          ? above.length >= maxDepth || opaque.has(name)
          : guide.get(name)?.size === 0
      // The options of a function are listed with it even if their type is exported.
      const isOptions = (type: Type): boolean =>
        name.startsWith('argument') && !((type.getSymbol()?.flags ?? 0) & SymbolFlags.Class)
      const isListedElsewhere = (type: Type): boolean =>
        guide === undefined &&
        (above.includes(type) || (above.length > 0 && !isOptions(type) && this.#isExported(type)))
      const inside = isLeaf ? [] : types.flatMap(type => this.#membersOf(type, isListedElsewhere))
      if (name === 'result' && guide === undefined && inside.length === 0) continue
      tree.set(name, this.#tree(inside, [...above, ...types.slice(0, 1)], guide?.get(name)))
    }
    return tree
  }

  #isExported(type: Type): boolean {
    return [type.getAliasSymbol(), type.getSymbol()].some(
      symbol => symbol !== undefined && this.#exported.has(symbol.id),
    )
  }

  #membersOf(type: Type, isListedElsewhere: (type: Type) => boolean): Members {
    const checker = this.#checker
    if (isListedElsewhere(type)) return []
    if (type.isStringLiteralType()) return [[`'${type.value}'`, undefined]]
    const parts = (types: readonly Type[]) =>
      types.flatMap(part => this.#membersOf(part, isListedElsewhere))
    if (type.isUnionType() || type.isIntersectionType()) return parts(type.getTypes())
    if (!type.isObjectType()) return []
    // The members of an array, a promise or a map are those of its elements.
    const symbol = type.getSymbol()
    if (type.isTypeReference() && (symbol === undefined || !isOurs(symbol))) {
      const elements = checker.getTypeArguments(type)
      const isRest = symbol === undefined && elements.length === 1
      return parts(isRest ? formsOf(elements[0] as Type) : elements)
    }
    const members: Members = checker
      .getPropertiesOfType(type)
      .filter(property => isOurs(property) && !property.name.includes('#'))
      // The compiler's name for a well-known symbol ends in an ID that varies between runs.
      .map(property => [
        property.name.replace(/^__@(\w+)@\d+$/, '[$1]'),
        checker.getTypeOfSymbol(property),
      ])
    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) {
      for (const signature of checker.getSignaturesOfType(type, kind)) {
        for (const [i, parameter] of signature.getParameters().entries()) {
          members.push([`argument ${i + 1}`, checker.getTypeOfSymbol(parameter)])
        }
        members.push(['result', checker.getReturnTypeOfSignature(signature)])
      }
    }
    return members
  }
}

/** The branches of `T` in rest parameters of the type `[...T]`. The depth ends recursive types. */
function formsOf(type: Type, depth = 4): readonly Type[] {
  const inner = (types: readonly Type[]) => types.flatMap(each => formsOf(each, depth - 1))
  if (depth === 0) return [type]
  if (type.isConditionalType()) return inner([type.getTrueType(), type.getFalseType()])
  return type.isUnionType() ? inner(type.getTypes()) : [type]
}

function isOurs({ declarations }: TypeSymbol): boolean {
  return declarations.some(({ path }) => !/node_modules|^bundled:/.test(path))
}
