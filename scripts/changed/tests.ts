// The test files that are closest to a change. Nearly every test imports a whole client or broker,
// so the files that import the change only through many others are left to the tiers.

import { posix } from 'node:path'
import { importsOf } from '../layers.ts'

/** The repository's modules and its packages' manifests, by path. */
export type Sources = ReadonlyMap<string, string>

export interface Selection {
  readonly tests: readonly string[]
  /** How many other test files import the change. */
  readonly distantCount: number
  /** The files that import a changed one directly. */
  readonly importers: readonly string[]
}

/** Tests that read files instead of importing them. */
const readers: readonly (readonly [changed: RegExp, tests: RegExp])[] = [
  [/\.md$/, /^scripts\/(?:links|documentation|reference|programs|configs)\./],
  // These compare the whole source with the manual, the alerts or a rule.
  [
    /^packages\/\w+\/src\/.*(?<!\.test)\.ts$/,
    /^scripts\/(?:api-reference|configs|documentation|job-owners|links|programs|reference)\./,
  ],
  [/^(?:ARCHITECTURE\.md|scripts\/folder-order\.ts)$/, /^scripts\/layers\./],
  [/^docs\/.*\.md$/, /^scripts\/(?:libraries|package-manual|site)\./],
  [/^(?:README\.md|bench\/(?:RESULTS|results))/, /\/publish\.test\./],
  [/^test\/regressions\//, /\/regressions\.test\./],
  [/^test\/compatibility\/releases\//, /^test\/compatibility\/releases\.test\./],
  [/package\.json$/, /^scripts\/(?:libraries|package-manifest)\./],
  [/^scripts\/site\//, /\/site\.test\./],
  [/alerts.*\.ya?ml$/, /^scripts\/alerts\./],
  [/^examples\/.*(?<!\.md)$/, /^test\/integration\/examples\/examples\./],
]

const isTest = (path: string): boolean => /^(?!examples\/).*\.test\.ts$/.test(path)

export function testsFor(changed: readonly string[], sources: Sources): Selection {
  const graph = importersIn(sources)
  const all = [...sources.keys()].filter(isTest)
  const [tests, affected] = [new Set<string>(), new Set<string>()]
  for (const path of changed) {
    const distances = [...distancesFrom(path, graph)].filter(([each]) => all.includes(each))
    const area = /^packages\/[^/]+\/[^/]+\/(?:[^/]+\/)?|^.*\//.exec(path)?.[0] ?? ''
    const running = ofCommand(path, all, sources)
    for (const [each, distance] of distances) {
      affected.add(each)
      if (each.startsWith(area) || (distance === distances[0]?.[1] && running.length === 0))
        tests.add(each)
    }
    const patterns = readers.filter(([files]) => files.test(path))
    const ofReaders = all.filter(each => patterns.some(([, pattern]) => pattern.test(each)))
    const isUnlinked = distances.length === 0 && patterns.length === 0 && !isTest(path)
    const others = [
      ...(isUnlinked ? beside(path, all) : []),
      ...(distances.length === 0 ? naming(path, all, sources) : []),
      ...running,
    ]
    for (const each of [...ofReaders, ...others]) tests.add(each)
  }
  const importers = changed.flatMap(path => graph.get(path) ?? [])
  return { tests: [...tests].sort(), distantCount: affected.difference(tests).size, importers }
}

/** For a script of expected output, or the entry of a thread: the tests of the nearest folder. */
function beside(path: string, tests: readonly string[]): string[] {
  const folder = posix.dirname(path)
  if (!folder.includes('/')) return []
  const found = tests.filter(each => posix.dirname(each) === folder)
  return found.length > 0 ? found : beside(folder, tests)
}

/** For a data file: the tests that have its path in their text. */
function naming(path: string, tests: readonly string[], sources: Sources): string[] {
  return path.includes('/') ? tests.filter(each => sources.get(each)?.includes(path)) : []
}

/** Two files that run a command of `klamm`: the one with its name, then by the number of calls. */
function ofCommand(path: string, tests: readonly string[], sources: Sources): string[] {
  const name = /^packages\/cli\/src\/commands\/([a-z]+)/.exec(path)?.[1]
  if (name === undefined || isTest(path)) return []
  const call = new RegExp(`[([]['\`]${name}[' ]`, 'g')
  const countIn = (each: string): number =>
    each.endsWith(`/cli-${name}.test.ts`) ? Infinity : (sources.get(each)?.match(call)?.length ?? 0)
  return tests
    .filter(each => /klamm-(?:command|process)/.test(sources.get(each) ?? ''))
    .map(each => ({ each, count: countIn(each) }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count)
    .slice(0, 2)
    .map(({ each }) => each)
}

/** In ascending order. */
function distancesFrom(path: string, graph: ReadonlyMap<string, string[]>): Map<string, number> {
  const distances = new Map([[path, 0]])
  for (const [each, distance] of distances) {
    for (const next of graph.get(each) ?? [])
      if (!distances.has(next)) distances.set(next, distance + 1)
  }
  return distances
}

function importersIn(sources: Sources): Map<string, string[]> {
  const graph = new Map<string, string[]>()
  for (const [path, text] of sources) {
    for (const { specifier } of path.endsWith('.json') ? [] : importsOf(path, text)) {
      const target = resolved(specifier, path, sources)
      if (target !== undefined && !graph.get(target)?.push(path)) graph.set(target, [path])
    }
  }
  return graph
}

function resolved(specifier: string, from: string, sources: Sources): string | undefined {
  if (specifier.startsWith('.')) return posix.join(posix.dirname(from), specifier)
  const match = /^(?:@klamm\/(\w+)|klamm)(\/.*)?$/.exec(specifier)
  if (match === null) return undefined
  const [folder, subpath] = [`packages/${match[1] ?? 'library'}`, `.${match[2] ?? ''}`]
  const { exports = {} } = JSON.parse(sources.get(`${folder}/package.json`) ?? '{}')
  for (const [key, file] of Object.entries(exports)) {
    const isMatch = key.endsWith('*') ? subpath.startsWith(key.slice(0, -1)) : key === subpath
    if (isMatch && typeof file === 'string')
      return posix.join(folder, file.replace('*', subpath.slice(key.length - 1)))
  }
  return undefined
}
