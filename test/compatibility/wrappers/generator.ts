// Writes the wrappers of an entry point's functions, constructors and methods, one on each line.
// They need not compile: only those that do with the release's own types are judged.

import {
  type Checker,
  type Project,
  type Signature,
  SignatureKind,
  SymbolFlags,
  type Type,
  TypeFlags,
  type Symbol as TypeSymbol,
} from 'typescript/unstable/sync'
import type { Application } from './application.ts'
import { subjects } from './subjects.ts'

export interface Wrapper {
  /** The function and the form, such as `mail.add: generic`. */
  readonly name: string
  /** One statement. `$0` stands for a name that is unique in its file. */
  readonly code: string
}

export interface Wrappers {
  /** The imports and values that the wrappers use. */
  readonly head: readonly string[]
  readonly wrappers: readonly Wrapper[]
}

/** `TypeFormatFlags.NoTruncation`, and `UseAliasDefinedOutsideCurrentScope`. */
const inFull = 1 | 16_384
const maxTypeLength = 400
/** How deep a callback may lie in a parameter, as in `options.steps.serialize`. */
const maxDepth = 2

export function wrappersOf(release: Application, entry: string): Wrappers {
  const exported = release.open([`export * from '${entry}'`], (project, path) =>
    exportsOf(project, path).map(symbol => {
      const isAlias = (symbol.flags & SymbolFlags.Alias) !== 0
      const { flags } = isAlias ? project.checker.getAliasedSymbol(symbol) : symbol
      return { name: symbol.name, flags }
    }),
  )
  const imports = `import { ${exported.map(({ name }) => name).join(', ')} } from '${entry}'`
  // Of these numbers of type arguments, the lowest that compiles is used.
  const typeArguments = ['', '<any>', '<any, any>', '<any, any, any>']
  const values = exported.flatMap(({ name, flags }) => [
    ...(flags & SymbolFlags.Value ? [[`the${name}`, `typeof ${name}`]] : []),
    ...(flags & SymbolFlags.Type ? typeArguments.map(list => [`a${name}`, name + list]) : []),
  ])
  const typed = Object.entries(subjects[entry] ?? {})
  const candidates = [
    ...values.map(([name, type]) => [name, `export declare const ${name}: ${type}`]),
    ...typed.map(([name, value]) => [name, `export const ${name} = ${value}`]),
  ] as [string, string][]
  const probes = candidates.map(([, line], i) => line.replace(/declare const \w+/, `$&_${i}`))
  const errors = release.compile([...probes, imports]).type
  const lines = new Map<string, string>()
  for (const [i, [name, line]] of candidates.entries()) {
    if (!errors.has(i) && !lines.has(name)) lines.set(name, line)
  }
  const head = [imports, ...lines.values()]
  return release.open(head, (project, path) => {
    const generator = new Generator(project.checker)
    return { head, wrappers: exportsOf(project, path).flatMap(each => [...generator.of(each)]) }
  })
}

function exportsOf({ checker, program }: Project, path: string): readonly TypeSymbol[] {
  return checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(path)!)!)
}

/** The ways in which programs wrap the function `f`, which takes `count` arguments. */
function formsOf(f: string, count: number, typeCount: number): Record<string, string> {
  const all = `Parameters<typeof ${f}>`
  const names = Array.from({ length: count }, (_, i) => `p${i}`)
  const generic = (constraint: string) => `<N extends ${constraint}>`
  const [byName, ofName] = [generic(`${all}[0]`), `Parameters<typeof ${f}<N>>`]
  return {
    alias: `export const $0 = ${f}`,
    parameters: `export const $0 = (...args: ${all}) => ${f}(...args)`,
    result: `const $0 = (...args: ${all}): ReturnType<typeof ${f}> => ${f}(...args)`,
    positional: `const $0 = (${names.map((p, i) => `${p}: ${all}[${i}]`)}) => ${f}(${names})`,
    'generic arguments': `const $0 = ${generic(all)}(...args: N) => ${f}(...args)`,
    decorator: `const $0: typeof ${f} = (...args) => ${f}(...args)`,
    'typed decorator': `const $0: typeof ${f} = (...args: ${all}) => ${f}(...args)`,
    ...(typeCount > 0 && {
      generic: `export const $0 = ${byName}(...args: ${ofName}) => ${f}(...args)`,
      'generic call': `const $0 = ${byName}(...args: ${ofName}) => ${f}<N>(...args)`,
      'any generic': `export const $0 = ${generic('unknown')}(...args: ${ofName}) => ${f}(...args)`,
      'type arguments': `const $0 = ${f}<${Array(typeCount).fill('any')}>`,
    }),
  }
}

class Generator {
  readonly #checker: Checker
  /** An inherited method, or a callback that several functions take, is wrapped once. */
  readonly #seen = new Set<string>()

  constructor(checker: Checker) {
    this.#checker = checker
  }

  *of(subject: TypeSymbol): Iterable<Wrapper> {
    const { name } = subject
    const type = this.#checker.getTypeOfSymbol(subject) as Type
    if (this.#checker.getSignaturesOfType(type, SignatureKind.Construct).length > 0) {
      const code = `const $0 = (...args: ConstructorParameters<typeof ${name}>) => new ${name}(...args)`
      yield { name: `${name}: constructor`, code }
    }
    yield* this.#function(name, type)
    for (const [member, each] of this.#membersOf(type)) {
      const wrappers = [...this.#function(`${name}.${member}`, each)]
      if (wrappers.length === 0) continue
      const code = `export const { ${member}: $0 } = ${name}`
      yield { name: `${name}.${member}: destructured`, code }
      yield* wrappers.filter(wrapper => !wrapper.name.endsWith(': alias'))
    }
  }

  *#function(f: string, type: Type): Iterable<Wrapper> {
    const signature = this.#isNew('function', type) && this.#signatureOf(type)
    if (!signature) return
    const parameters = this.#parametersOf(signature)
    const forms = formsOf(f, parameters.length, signature.getTypeParameters().length)
    for (const [form, code] of Object.entries(forms)) yield { name: `${f}: ${form}`, code }
    for (const [i, each] of parameters.entries()) {
      yield* this.#callbacks(`${f} ${i}`, `Parameters<typeof ${f}>[${i}]`, each, 0)
    }
  }

  /** Calls each callback in a parameter, and implements it, with its types written out. */
  *#callbacks(name: string, path: string, given: Type, depth: number): Iterable<Wrapper> {
    const types = given.isUnionType() ? given.getTypes() : [given]
    for (const type of types.filter(each => isObject(each) && this.#isNew('callback', each))) {
      const signature = this.#signatureOf(type)
      if (signature !== undefined) {
        yield* this.#callback(name, `Extract<${path}, Function>`, signature)
      } else if (depth < maxDepth) {
        for (const [member, each] of this.#membersOf(type)) {
          const inner = `NonNullable<${path}>['${member}']`
          yield* this.#callbacks(`${name}.${member}`, inner, each, depth + 1)
        }
      }
    }
  }

  *#callback(name: string, callback: string, signature: Signature): Iterable<Wrapper> {
    const parameters = this.#parametersOf(signature)
    const names = parameters.map((_, i) => `p${i}`)
    for (const [i, type] of parameters.entries()) {
      const text = this.#textOf(type)
      const list = names.map((p, j) => `${p}: ${i === j ? text : 'never'}`)
      const call = `const $0 = (f: ${callback}, ${list}) => f(${names})`
      yield { name: `${name}: called with argument ${i}`, code: call }
      const reads = this.#membersOf(type)
        .filter(
          ([, each]) => each.flags & (TypeFlags.String | TypeFlags.Number | TypeFlags.Boolean),
        )
        .map(([member, each]) => `p${i}.${member} satisfies ${this.#textOf(each)}`)
      for (const [what, body] of Object.entries({ type: `p${i} satisfies ${text}`, reads })) {
        const code = `const $0: ${callback} = (${names}) => { throw [${body}] }`
        yield { name: `${name}: implemented with the ${what} of argument ${i}`, code }
      }
    }
  }

  /** `Parameters` reads the last overload. */
  #signatureOf(type: Type): Signature | undefined {
    if (!isObject(type) && !type.isUnionType()) return undefined
    return this.#checker.getSignaturesOfType(type, SignatureKind.Call).at(-1)
  }

  #parametersOf(signature: Signature): readonly Type[] {
    return this.#checker.getTypeOfSymbol(signature.getParameters()) as Type[]
  }

  #membersOf(type: Type): (readonly [string, Type])[] {
    if (!isObject(type)) return []
    const members = this.#checker
      .getPropertiesOfType(type)
      .filter(({ name }) => /^[a-z]\w*$/i.test(name))
      .filter(({ declarations }) => declarations.every(({ path }) => !isLibrary(path)))
    const types = this.#checker.getTypeOfSymbol(members)
    return members.map(({ name }, i) => [name, types[i] as Type])
  }

  #textOf(type: Type): string {
    const text = this.#checker.typeToString(type, undefined, inFull)
    return text.length > maxTypeLength ? 'any' : text
  }

  #isNew(use: string, { id }: Type): boolean {
    return this.#seen.size < this.#seen.add(`${use} ${id}`).size
  }
}

function isObject(type: Type): boolean {
  return type.isObjectType() || type.isIntersectionType()
}

function isLibrary(path: string): boolean {
  return /node_modules\/(?!klamm\/)|^bundled:/.test(path)
}
