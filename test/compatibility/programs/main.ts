// The examples and the programs of the last release's manual, unchanged from git, compile against
// today's declarations and run on today's package.

import { globSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Command } from 'commander'
import { hasCommit, lastRelease } from '../../../scripts/checkout.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { builtPackages, installedApplication } from '../../integration/package/installed.ts'
import { unpackRelease } from './release-tree.ts'
import { compile, runTests } from './runners.ts'

/** The release's own tests of its programs. */
const tests = ['test/integration/manual/docs.test.ts', 'test/integration/examples/*.test.ts']

const command = new Command('released-programs')
  .description("runs the examples and manual programs of the last release on today's package")
  .argument('[files...]', 'run only the test files whose paths contain one of these texts')
  .option('-t, --test <pattern>', 'run only the tests whose names match')
  .parse()
const { test } = command.opts<{ readonly test?: string }>()

const { version, commit } = lastRelease()
if (!hasCommit(commit)) {
  command.error(`${version} is not in this clone's git history; run \`git fetch --unshallow\``)
}

const today = { application: await installedApplication(), tarballs: await builtPackages() }
mkdirSync(join(repositoryRoot, '.cache'), { recursive: true })
const cwd = keptDirectory('programs', join(repositoryRoot, '.cache'))
unpackRelease(commit, cwd, today)

// The monorepo has dependencies of its own. Its test installs and runs it.
const exclude = ['**/node_modules', 'examples/monorepo']
const compiled = compile(cwd, globSync('examples/**/*.ts', { cwd, exclude }))
const files = globSync(tests, { cwd }).filter(
  path => command.args.length === 0 || command.args.some(text => path.includes(text)),
)
const results = runTests(cwd, files, test === undefined ? [] : ['-t', test])
const problems = [...compiled, ...results].flatMap(({ file, name, errors }) =>
  errors.map(text => `${file} > ${name}: ${text}`),
)
if (results.length === 0) problems.push('no test was run')
console.log(`${version}: ${compiled.length} files compiled, and ${results.length} tests ran`)
for (const problem of problems) console.error(`\n${problem}`)
if (problems.length === 0) removeDirectory(cwd)
else command.error(`\nFAILED with ${problems.length} problems; see ${cwd}/failures.txt`)
