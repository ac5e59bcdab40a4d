// Promise 1: the examples, manual programs and public-API tests of each release, unchanged from
// git, compile against today's declarations and run on today's package.

import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Command, Option } from 'commander'
import { hasCommit } from '../../../scripts/checkout.ts'
import { filesBelow, readFile, repositoryRoot } from '../../../scripts/repository.ts'
import { builtPackages, installedApplication } from '../../integration/package/installed.ts'
import { isEdited } from './changes.ts'
import { applyException } from './exception.ts'
import { exceptions } from './exceptions.ts'
import { type PublicTest, publicTests } from './public-tests.ts'
import { judgedReleases, type ReleaseTree, unpackRelease } from './release-tree.ts'
import { compile, type Result, runTests } from './runners.ts'
import { internalUse, otherInternalUsers } from './stubs.ts'

interface Options {
  readonly from: readonly string[]
  readonly only?: 'types' | 'run'
  readonly test?: string
  readonly workers?: string
  readonly edited?: true
  readonly excepted?: true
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
  .option('--edited', 'run the files whose tests or helpers were edited since their release')
  .option('--excepted', 'run the files that have an exception')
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
/** Finds a file that has moved to another folder. */
const filesByName = Map.groupBy(filesBelow(['packages', 'test'], ['.ts']), path => basename(path))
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
  const chosen = tests
    .filter(test => isSelected(release, directory, test))
    .flatMap(({ path, hash = `${release} ${path}` }) => {
      if (hashes.has(hash)) return []
      hashes.add(hash)
      return path
    })
  if (options.list) {
    for (const path of chosen) console.log(`${release} ${path}`)
    return []
  }
  const compiled = options.only === 'run' ? [] : compilePrograms(directory, tests)
  for (const exception of exceptionsOf(release)) {
    const path = join(directory, exception.file)
    const notes = readFile('docs/compatibility.md')
    writeFileSync(path, applyException(readFileSync(path, 'utf8'), exception, notes))
  }
  const flags = [
    ...['-t', options.test ?? `^(?!.*(?:${otherInternalUsers.join('|')}))`],
    ...(options.workers === undefined ? [] : ['--maxWorkers', options.workers]),
  ]
  const files = options.only === 'types' ? [] : chosen
  const all = runTests(directory, files, flags)
  const results = all.filter(({ errors }) => !errors.some(text => text.includes(internalUse)))
  testCount += results.length
  const failed = results.filter(({ errors }) => errors.length > 0).length
  const ran = `${results.length - failed} tests passed and ${failed} failed in ${files.length} files`
  console.log(
    `${release}: ${compiled.length} files compiled; ${ran}, and ${all.length - results.length} need internals`,
  )
  return [...compiled, ...results].flatMap(({ file, name, errors }) =>
    errors.map(text => `${file} > ${name}: ${text}`),
  )
}

function exceptionsOf(release: string): typeof exceptions {
  return exceptions.filter(each => each.releases.includes(release))
}

/** The names, `--edited` and `--excepted` add up. Without any of them, all files are selected. */
function isSelected(release: string, directory: string, { path, sources }: PublicTest): boolean {
  const { edited = false, excepted = false } = options
  const matches = command.args.filter(text => path.includes(text))
  for (const text of matches) unmatched.delete(text)
  if (matches.length > 0 || (command.args.length === 0 && !edited && !excepted)) return true
  if (excepted && exceptionsOf(release).some(({ file }) => sources.includes(file))) return true
  const differs = (file: string): boolean => {
    const released = readFileSync(join(directory, file), 'utf8')
    const paths = existsSync(join(repositoryRoot, file)) ? [file] : filesByName.get(basename(file))
    return (paths ?? []).every(each => isEdited(released, readFile(each)))
  }
  // The build's scripts and tables are no part of a test.
  return edited && sources.filter(file => !file.startsWith('scripts/')).some(differs)
}

function compilePrograms(directory: string, tests: readonly PublicTest[]): Result[] {
  const programs = globSync(['examples/**/*.ts', 'test/integration/package/app/*.ts'], {
    cwd: directory,
    // The monorepo has dependencies of its own. Its test installs and runs it.
    exclude: ['**/node_modules', 'examples/monorepo'],
  })
  // The console's tests type its responses with internals.
  const typed = tests.filter(
    each => !each.importsInternals && !each.path.startsWith('packages/console'),
  )
  return compile(directory, [...programs, ...typed.map(({ path }) => path)])
}
