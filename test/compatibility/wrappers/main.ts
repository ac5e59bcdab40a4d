// Promise 1 for types: a generated wrapper around a function or method that compiles with the
// declarations of a release also compiles with today's.

import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { API } from 'typescript/unstable/sync'
import { installedCommand } from '../../integration/package/installed.ts'
import { type ComparisonOptions, comparisonCommand, conclude, today } from '../comparison.ts'
import { Application } from './application.ts'
import { type Wrapper, wrappersOf } from './generator.ts'
import { isReleasedBreak } from './released-breaks.ts'

const recorded = join(import.meta.dirname, '../releases')
const releases = globSync('*/types.tar.gz', { cwd: recorded }).map(dirname).sort()
const archiveOf = (release: string): string => join(recorded, release, 'types.tar.gz')

const options = comparisonCommand('released-types', releases, releases)
  .description('compiles wrappers of all functions and methods with the types of two versions')
  .option('--entry <names...>', 'only these entry points, such as klamm/queue')
  .option('--package <directory>', 'a built package in place of --to, such as dist/klamm')
  .parse()
  .opts<ComparisonOptions & { readonly entry?: readonly string[]; readonly package?: string }>()

const source =
  options.package ??
  (options.to === today ? dirname(await installedCommand()) : archiveOf(options.to))
const scratch = temporaryDirectory()
const api = new API({ cwd: scratch })
/** Most wrappers are the same in all releases, and need not compile with `later` again. */
const passed = new Set<string>()
try {
  const later = new Application(api, join(scratch, 'later'), resolve(source))
  const differences = options.from.toReversed().flatMap(version => {
    const release = new Application(api, join(scratch, version), archiveOf(version))
    const entries = release.entries.filter(entry => options.entry?.includes(entry) ?? true)
    return entries.flatMap(entry => compare(version, entry, release, later))
  })
  assert.ok(passed.size > 0, 'no wrapper has compiled')
  console.log(`${passed.size} wrappers compile`)
  conclude(differences, options)
} finally {
  api.close()
  removeDirectory(scratch)
}

function compare(
  version: string,
  entry: string,
  release: Application,
  later: Application,
): string[] {
  const { head, wrappers } = wrappersOf(release, entry)
  const values = head.map(code => ({ name: 'a value or an import', code }))
  const errorsIn = (application: Application, some: readonly Wrapper[]) => {
    const all = [...values, ...some]
    const errors = application.compile(all.map(({ code }, i) => code.replace('$0', `w${i}`)))
    return new Map(all.map((each, i) => [each, [errors.type.get(i), errors.declaration.get(i)]]))
  }
  const untried = wrappers.filter(({ code }) => !passed.has(entry + code))
  const after = errorsIn(later, untried)
  const failed = new Set(untried.filter(each => after.get(each)?.some(Boolean)))
  for (const each of untried) if (!failed.has(each)) passed.add(entry + each.code)
  return [...errorsIn(release, [...failed])].flatMap(([wrapper, [ofType, ofDeclaration]]) => {
    const [type, declaration] = after.get(wrapper) ?? []
    const error = type ?? (ofDeclaration === undefined ? declaration : undefined)
    if (ofType !== undefined || error === undefined || isReleasedBreak(version, wrapper.name))
      return []
    return `${version} ${entry} ${wrapper.name}\n  ${wrapper.code}\n  ${error}`
  })
}
