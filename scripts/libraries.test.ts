// Checks that the page on libraries names every third-party library of the workspace.

import { expect, test } from 'vitest'
import { filesBelow, readFile } from './repository.ts'

test('the page on libraries names every third-party dependency', () => {
  const manifests = filesBelow(['.'], ['package.json']).map(path => JSON.parse(readFile(path)))
  const own = new Set(manifests.map(({ name }) => name))
  const libraries = manifests
    .flatMap(each => Object.keys({ ...each.dependencies, ...each.devDependencies }))
    .filter(name => !own.has(name))
  expect(libraries).toContain('lmdb')
  const page = readFile('docs/internals/libraries.md')
  expect([...new Set(libraries)].filter(name => !page.includes(`\`${name}\``))).toEqual([])
})
