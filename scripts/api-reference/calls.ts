// Lists the parameters of the public API that take an object, from the types of the entry points.

import { join } from 'node:path'
import ts from 'typescript'
import { repositoryRoot } from '../repository.ts'

export interface ObjectParameter {
  /** Such as `klamm`, or `klamm/testing`. */
  readonly entry: string
  /** The export that has the method. Undefined for an exported function or constructor. */
  readonly owner: string | undefined
  readonly name: string
  readonly isConstructor: boolean
  readonly index: number
  /** Whether it takes an array of such objects. */
  readonly isArray: boolean
  readonly properties: readonly string[]
  /** A value of the right type for each parameter before it, and for the required ones after it. */
  readonly samples: readonly unknown[]
}

type Place = Pick<ObjectParameter, 'entry' | 'owner' | 'name' | 'isConstructor'>

/** `entries` has the source file of each entry point. */
export function objectParameters(entries: Readonly<Record<string, string>>): ObjectParameter[] {
  const host = { ...ts.sys, onUnRecoverableConfigFileDiagnostic: () => {} }
  const config = ts.getParsedCommandLineOfConfigFile(
    join(repositoryRoot, 'tsconfig.json'),
    {},
    host,
  )
  const program = ts.createProgram(Object.values(entries), config!.options)
  const checker = program.getTypeChecker()
  const seen = new Set<ts.Symbol>()
  return Object.entries(entries).flatMap(([entry, file]) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!
    return checker.getExportsOfModule(module).flatMap(exported => {
      const isAlias = exported.flags & ts.SymbolFlags.Alias
      const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported
      if (seen.has(symbol) || !isPublic(symbol)) return []
      seen.add(symbol)
      return parametersOfExport(checker, entry, exported.name, symbol)
    })
  })
}

function parametersOfExport(
  checker: ts.TypeChecker,
  entry: string,
  name: string,
  symbol: ts.Symbol,
): ObjectParameter[] {
  const value = checker.getTypeOfSymbol(symbol)
  const place = { entry, owner: undefined, name, isConstructor: false }
  const members = checker.getDeclaredTypeOfSymbol(symbol).getProperties().filter(isPublic)
  return [
    ...parametersOf(checker, place, value.getCallSignatures()),
    ...parametersOf(checker, { ...place, isConstructor: true }, value.getConstructSignatures()),
    ...members.flatMap(member => {
      const type = checker.getNonNullableType(checker.getTypeOfSymbol(member))
      const method = { ...place, owner: name, name: member.name }
      return parametersOf(checker, method, type.getCallSignatures())
    }),
  ]
}

function parametersOf(
  checker: ts.TypeChecker,
  place: Place,
  signatures: readonly ts.Signature[],
): ObjectParameter[] {
  return signatures.flatMap(({ parameters, declaration }) => {
    if (!isOurs(declaration)) return []
    const types = parameters.map(each => alternativesOf(checker, checker.getTypeOfSymbol(each)))
    const required = parameters.findLastIndex(
      each => !checker.isOptionalParameter(each.valueDeclaration as ts.ParameterDeclaration),
    )
    return types.flatMap((alternatives, index) => {
      const items = alternatives
        .filter(type => checker.isArrayType(type))
        .flatMap(type => checker.getTypeArguments(type as ts.TypeReference))
        .flatMap(type => alternativesOf(checker, type))
      const properties = [...new Set([...alternatives, ...items].flatMap(propertiesOf))]
      if (properties.length === 0) return []
      const given = types.slice(0, Math.max(index, required) + 1)
      const samples = given.map(each => sampleOf(checker, each))
      return [{ ...place, index, isArray: items.length > 0, properties, samples }]
    })
  })
}

function alternativesOf(checker: ts.TypeChecker, given: ts.Type): ts.Type[] {
  const type = checker.getBaseConstraintOfType(given) ?? given
  return type.isUnion() ? type.types.flatMap(each => alternativesOf(checker, each)) : [type]
}

function propertiesOf(type: ts.Type): string[] {
  const isObject = type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)
  if (!isObject || (type.symbol?.flags ?? 0) & ts.SymbolFlags.Class) return []
  if (type.getCallSignatures().length > 0) return []
  return type
    .getProperties()
    .filter(isPublic)
    .map(({ name }) => name)
}

function sampleOf(checker: ts.TypeChecker, types: readonly ts.Type[]): unknown {
  if (types.some(type => type.getCallSignatures().length > 0)) return () => {}
  if (types.some(type => type.flags & ts.TypeFlags.StringLike)) return 'sample'
  if (types.some(type => type.flags & ts.TypeFlags.NumberLike)) return 1
  return types.some(type => checker.isArrayType(type)) ? [] : {}
}

function isPublic(symbol: ts.Symbol): boolean {
  const isHidden = symbol.getJsDocTags().some(({ name }) => /^(?:private|internal)$/.test(name))
  return !isHidden && !/^(?:#|__)/.test(symbol.name) && isOurs(symbol.declarations?.[0])
}

function isOurs(node: ts.Node | undefined): boolean {
  return node !== undefined && !node.getSourceFile().fileName.includes('node_modules')
}
