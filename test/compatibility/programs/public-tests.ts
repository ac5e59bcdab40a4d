// Finds the tests of a release that use its public API.

import { createHash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ReleaseTree } from './release-tree.ts'

export interface PublicTest {
  readonly path: string
  /** Such a file is run, but not compiled. */
  readonly importsInternals: boolean
  /** The test and the helpers that it imports. */
  readonly sources: readonly string[]
  /** Of the test and its helpers. Undefined if it may run files that it does not import. */
  readonly hash: string | undefined
}

const candidates = [
  'test/integration/**/*.test.ts',
  'test/simulation/{queue,queue-api}/**/*.test.ts',
  'packages/*/src/**/*.test.ts',
]

/** They test the release's repository or its test tools, not what a user installs. */
const ofRepository =
  /^test\/integration\/(\w+\/)?(release|start|chaos.*|history|damage.*|provision-versions)\.test/

const imports = /^(?:import|export) (?!type )[^'=]*?from '([^']+)'|\bimport\('(\.[^']+\.ts)'\)/gm
const publicName = /^(klamm|@klamm\/(client|cluster|console|testing))(?!\/internal)(\/|$)/
const internalName = /^@klamm\/(?!base|protocol|sim)/

export function publicTests({ directory, replaced, stubbed }: ReleaseTree): PublicTest[] {
  const paths = globSync(candidates, { cwd: directory }).filter(path => !ofRepository.test(path))
  return paths.sort().flatMap(path => {
    const files = new Set([path])
    const hash = createHash('sha256')
    let [usesProduct, importsInternals, readsFiles] = [false, false, false]
    for (const file of files) {
      usesProduct ||= replaced.has(file)
      if (replaced.has(file)) continue
      importsInternals ||= stubbed.has(file)
      if (stubbed.has(file)) continue
      const text = readFileSync(join(directory, file), 'utf8')
      hash.update(file).update(text)
      readsFiles ||= /import\.meta\.(url|dirname)/.test(text)
      for (const [, fixed, name = fixed ?? ''] of text.matchAll(imports)) {
        if (name.startsWith('.')) files.add(join(dirname(file), name))
        else if (publicName.test(name)) usesProduct = true
        else if (name.includes('/internal')) return []
        else importsInternals ||= internalName.test(name)
      }
    }
    const isUnitTest = importsInternals && /^packages\/(?!console\/src\/server\/[^/]+$)/.test(path)
    if (!usesProduct || isUnitTest) return []
    const sources = [...files].filter(file => !replaced.has(file) && !stubbed.has(file))
    return { path, sources, importsInternals, hash: readsFiles ? undefined : hash.digest('hex') }
  })
}
