// Promise 1: the examples, manual programs and public-API tests of each release, unchanged from
// git, compile against today's declarations and run on today's package.

import { globSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Command, Option } from 'commander'
import { hasCommit } from '../../../scripts/checkout.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { builtPackages, installedApplication } from '../../integration/package/installed.ts'
import { exceptions } from './exceptions.ts'
import { publicTests } from './public-tests.ts'
import { judgedReleases, type ReleaseTree, unpackRelease } from './release-tree.ts'
import { compile, runTests } from './runners.ts'
import { internalUse } from './stubs.ts'
import { problemsOf } from './verdict.ts'

interface Options {
  readonly from: readonly string[]
  readonly only?: 'types' | 'run'
  readonly test?: string
  readonly workers?: string
  readonly list?: true
}

const releases = judgedReleases()
const versions = [...releases.keys()]

const command = new Command('released-programs')
  .description(
    "runs the examples, manual programs and public-API tests of releases on today's package",
  )
  .argument('[files...]', 'run only the test files whose paths contain one of these texts')
  .addOption(new Option('--from <releases...>', 'the releases').choices(versions).default(versions))
  .addOption(new Option('--only <part>', 'only compile, or only run').choices(['types', 'run']))
  .option('-t, --test <pattern>', 'run only the tests whose names match')
  .option('--workers <count>', 'how many files run at a time')
  .option('--list', 'print the test files, and run nothing')
  .parse()
const options = command.opts<Options>()

for (const release of options.from) {
  if (hasCommit(releases.get(release) as string)) continue
  command.error(`${release} is not in this clone's git history; run \`git fetch --unshallow\``)
}

const today = { application: await installedApplication(), tarballs: await builtPackages() }
mkdirSync(join(repositoryRoot, '.cache'), { recursive: true })
const root = keptDirectory('programs', join(repositoryRoot, '.cache'))
/** A file that is the same in two releases is run once. */
const hashes = new Set<string>()
const unmatched = new Set(command.args)
let testCount = 0

const problems = options.from.flatMap(release => {
  const tree = unpackRelease(releases.get(release) as string, join(root, release), today)
  return judge(release, tree).map(problem => `${release} ${problem}`)
})
problems.push(...[...unmatched].map(text => `no public-API test file matches ${text}`))
if (testCount === 0 && options.only !== 'types' && !options.list) problems.push('no test was run')
for (const problem of problems) console.error(`\n${problem}`)
if (problems.length === 0) removeDirectory(root)
else command.error(`\nFAILED with ${problems.length} problems; see ${root}/*/failures.txt`)

function judge(release: string, tree: ReleaseTree): string[] {
  const { directory } = tree
  const tests = publicTests(tree)
  const chosen = tests.flatMap(({ path, hash = `${release} ${path}` }) => {
    const matches = command.args.filter(text => path.includes(text))
    for (const text of matches) unmatched.delete(text)
    if ((command.args.length > 0 && matches.length === 0) || hashes.has(hash)) return []
    hashes.add(hash)
    return path
  })
  if (options.list) {
    for (const path of chosen) console.log(`${release} ${path}`)
    return []
  }
  const exclude = ['**/node_modules']
  const programs = globSync(['examples/**/*.ts', 'test/integration/package/app/*.ts'], {
    cwd: directory,
    exclude,
  })
  const files = [...programs, ...tests.map(({ path }) => path)]
  // The console's tests type its responses with internals.
  const typed = tests.filter(
    each => !each.importsInternals && !each.path.startsWith('packages/console'),
  )
  const compiled =
    options.only === 'run'
      ? []
      : compile(directory, [...programs, ...typed.map(({ path }) => path)])
  const flags = [
    ...(options.test === undefined ? [] : ['-t', options.test]),
    ...(options.workers === undefined ? [] : ['--maxWorkers', options.workers]),
  ]
  const { results: all, names } = runTests(directory, options.only === 'types' ? [] : chosen, flags)
  const results = all.filter(({ errors }) => !errors.some(text => text.includes(internalUse)))
  testCount += results.length
  const own = exceptions.filter(each => each.releases.includes(release))
  const failed = results.filter(({ errors }) => errors.length > 0).length
  const ran = `${results.length - failed} tests passed and ${failed} failed in ${names.size} files, and ${all.length - results.length} need internals`
  for (const { file } of own) if (!files.includes(file)) names.set(file, [])
  const found = problemsOf([...compiled, ...results], names, own)
  console.log(
    `${release}: ${compiled.length} files compiled; ${ran}; ${found.length} problems besides the exceptions`,
  )
  return found
}
