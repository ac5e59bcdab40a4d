import { expect, test } from 'vitest'
import { programs } from '../../scripts/programs.ts'
import { filesBelow, readFile } from '../../scripts/repository.ts'
import { core, isIntegration, slow, testFiles, tierOf } from '../../scripts/test-tiers.ts'
import { projects } from '../../vitest.config.ts'
import { partsOf } from './parts.ts'

test('every test file is in exactly one project, of a tier that CI runs', () => {
  const files = filesBelow(['.'], ['.test.ts', '.test.tsx', '.test.js', '.test.mjs', '.test.cjs'])
  const included = projects.flatMap(({ test }) => test.include)
  expect(included.sort()).toEqual(files.filter(path => !path.startsWith('examples/')))
  for (const { test } of projects) expect(test.name).toMatch(/^(?:short|long):/)
  expect(JSON.parse(readFile('package.json')).scripts.test).toMatch(/run --project 'short:\*'$/)
  const commands = partsOf({ full: false, scale: 1, record: false }).map(({ args }) =>
    args.join(' '),
  )
  expect(commands).toContainEqual(expect.stringMatching(/run --project long:\*$/))
})

test('the lists name only files that exist, and whose tier they change', () => {
  const files = testFiles()
  expect(core.filter(path => !files.includes(path) || !isIntegration(path))).toEqual([])
  expect(slow.filter(path => !files.includes(path) || isIntegration(path))).toEqual([])
})

test('no file of the short tier uses a browser, another server or an installed package', () => {
  const helpers =
    /from '[./\w-]*\/(?:browser|kcat|postgres|redis|s3-server|installed|workplace)\.ts'/
  const short = testFiles().filter(path => tierOf(path) === 'short' && path.startsWith('test/'))
  expect(short.filter(path => helpers.test(readFile(path)))).toEqual([])
})

test('CI runs every simulation, and the full tier has every part of CI', () => {
  const [long = [], full = []] = [false, true].map(each => {
    return partsOf({ full: each, scale: 1, record: false })
  })
  const simulations = Object.entries(programs.suite ?? {}).filter(([name]) => /^sim\b/.test(name))
  expect(simulations.length).toBeGreaterThan(5)
  for (const [, [path]] of simulations) expect(long.flatMap(({ args }) => args)).toContain(path)
  const names = full.map(({ name }) => name)
  for (const { name } of long) expect(names).toContain(name)
})
