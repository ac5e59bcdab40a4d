// npm reads the root package.json to install Klamm from git, so it must describe the built package.

import { expect, test } from 'vitest'
import { klamm } from './package/entries.ts'
import { manifestOf } from './package/manifests.ts'
import { readFile } from './repository.ts'

test('the root manifest has the tarball’s dependencies, and none that npm cannot resolve', () => {
  const text = readFile('package.json')
  const root = JSON.parse(text) as Record<string, unknown>
  const built = manifestOf(klamm) as Record<string, unknown>
  for (const key of ['name', 'engines', 'dependencies', 'optionalDependencies']) {
    expect(root[key], key).toEqual(built[key])
  }
  expect(text).not.toMatch(/workspace:|node-linux/)
})
