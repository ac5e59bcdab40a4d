import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryDirectory } from '../../packages/base/src/testing/fixture.ts'
import { programs } from '../programs.ts'
import { filesBelow } from '../repository.ts'
import { changedFiles } from './files.ts'
import { areas, isInArea, suitesFor } from './suites.ts'
import { testsFor } from './tests.ts'

const sources = new Map(
  Object.entries({
    'packages/a/package.json': '{ "exports": { ".": "./src/index.ts", "./*": "./src/*.ts" } }',
    'packages/a/src/index.ts': "export * from './x/user.ts'; export * from './y/alone.ts'",
    'packages/a/src/x/rule.ts': '',
    'packages/a/src/x/user.ts': "import './rule.ts'",
    'packages/a/src/x/user.test.ts': "import './user.ts'",
    'packages/a/src/y/alone.ts': '',
    'test/direct.test.ts': "import '@klamm/a/x/rule'",
    'test/whole.test.ts': "import '@klamm/a'",
    'test/acl.test.ts': "import './klamm-command.ts'; klamm('acl add')",
    'test/cli-produce.test.ts': "import './klamm-command.ts'; produce()",
    'scripts/links.test.ts': "readFile('docs/links.txt')",
    'test/page.test.ts': "readFile('docs/README.md')",
  }),
)

const links = 'scripts/links.test.ts'

test.each([
  ['packages/a/src/x/rule.ts', ['packages/a/src/x/user.test.ts', links, 'test/direct.test.ts'], 1],
  ['packages/a/src/y/alone.ts', [links, 'test/whole.test.ts'], 0],
  ['packages/a/src/x/scripts/a.txt', ['packages/a/src/x/user.test.ts'], 0],
  ['packages/cli/src/commands/acl.ts', [links, 'test/acl.test.ts'], 0],
  ['packages/cli/src/commands/produce.ts', [links, 'test/cli-produce.test.ts'], 0],
  ['test/whole.test.ts', ['test/whole.test.ts'], 0],
  ['test/deleted.test.ts', [], 0],
  ['docs/links.txt', ['scripts/links.test.ts'], 0],
  ['docs/README.md', [links, 'test/page.test.ts'], 0],
  ['README.md', ['scripts/links.test.ts'], 0],
])('a change to %s runs its closest tests, and counts the others', (path, tests, distantCount) => {
  expect(testsFor([path], sources)).toMatchObject({ tests, distantCount })
})

test('every area has files, and names suites that exist', () => {
  const files = filesBelow(['packages', 'scripts', 'test'], ['.ts']).filter(
    path => !path.endsWith('.test.ts'),
  )
  const globs = areas.flatMap(([each]) => each)
  expect(globs.filter(glob => !files.some(path => isInArea(path, glob)))).toEqual([])
  const names = areas.flatMap(([, ...suites]) => suites.map(each => each.split(' ')))
  const exists = ([name = '', next = '']: string[]) =>
    programs.suite?.[name] ?? programs[name]?.[next]
  expect(names.filter(each => !exists(each))).toEqual([])
  expect(suitesFor(['packages/broker/src/tier/tiers.ts'])).toEqual(['npm run suite -- sim:tier'])
})

test("a branch's commits count, and so do deleted and untracked files", () => {
  const cwd = temporaryDirectory()
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  const git = (line: string) => execFileSync('git', [...identity, ...line.split(' ')], { cwd })
  const write = (name: string) => writeFileSync(join(cwd, name), name)
  for (const name of ['same', 'deleted']) write(name)
  for (const line of ['init -qb main', 'add .', 'commit -qm a', 'switch -qc work']) git(line)
  write('committed')
  for (const line of ['add .', 'commit -qm b']) git(line)
  write('new ü')
  rmSync(join(cwd, 'deleted'))
  expect(changedFiles(cwd, undefined)).toEqual(['committed', 'deleted', 'new ü'])
  expect(changedFiles(cwd, 'HEAD')).toEqual(['deleted', 'new ü'])
  expect(() => changedFiles(cwd, 'typo')).toThrow("no 'typo'")
  writeFileSync(join(cwd, '.git/shallow'), git('rev-parse HEAD'))
  expect(() => changedFiles(cwd, undefined)).toThrow('--unshallow')
})
