// The checks to run before every commit: format and lint, types, style, layers, unused code and
// unit tests. Stops at the first failure and prints its output. The last line is `check passed` or
// names the step that failed.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { parseArgs } from 'node:util'
import { changedFiles, readSources } from './changed/files.ts'
import { suitesFor } from './changed/suites.ts'
import { testsFor } from './changed/tests.ts'
import { readFile, repositoryRoot, simulationTests } from './repository.ts'

const usage = `Usage: npm run check -- [OPTIONS]

  --changed [COMMIT]  checks what has changed since COMMIT (default: origin/main or main), runs
                      its closest tests, and names the suites that it needs
  --no-tests          runs no test`

interface Step {
  readonly name: string
  readonly command: string
  readonly args: readonly string[]
}

interface Plan {
  readonly checks: readonly Step[]
  /** Vitest's arguments. Without any, no test runs. */
  readonly tests: readonly string[]
  readonly advice: readonly string[]
}

function types(name: string, project: string): Step {
  const cache = `node_modules/.cache/types/${name.replace(' ', '-')}.json`
  return {
    name,
    command: 'tsc',
    args: ['-p', project, '--incremental', '--tsBuildInfoFile', cache],
  }
}

/** These follow imports, so a change to one file can fail them in another. */
const wholeChecks: readonly Step[] = [
  types('types', 'tsconfig.json'),
  types('pure types', 'tsconfig.pure.json'),
  types('UI types', 'packages/console/ui'),
  { name: 'knip', command: 'knip', args: [] },
]

function checksOf(paths: readonly string[]): Step[] {
  const biome = ['ci', '--colors=off', '--error-on-warnings', '--no-errors-on-unmatched']
  return [
    { name: 'biome', command: 'biome', args: [...biome, ...paths] },
    { name: 'tidy', command: 'node', args: ['scripts/tidy.ts', ...paths] },
    { name: 'layers', command: 'node', args: ['scripts/layers.ts', ...paths] },
  ]
}

const everything: Plan = {
  checks: [...checksOf(['.']), ...wholeChecks],
  tests: ['--project', '*:unit', '--exclude', simulationTests],
  advice: [],
}

function planOf(changed: readonly string[]): Plan {
  const { tests, distantCount, importers } = testsFor(changed, readSources())
  const paths = changed.filter(path => existsSync(join(repositoryRoot, path)))
  // The rules themselves may have changed.
  const isOfAll = changed.some(path => /^(?:scripts\/)?[^/]+(?<!\.md|\.test\.ts)$/.test(path))
  const hasCode = changed.some(path => !/\.(?:md|txt|svg|png)$/.test(path))
  const own = [...(paths.length > 0 ? checksOf(paths) : []), ...(hasCode ? wholeChecks : [])]
  const knownBugs = importers.filter(path => path.startsWith('test/simulation/mutations/'))
  const pages = paths.filter(path => path.endsWith('.md') && /^```ts run/m.test(readFile(path)))
  const suites = [
    ...suitesFor([...changed, ...knownBugs]),
    ...(pages.length > 0 ? [`npx vitest run manual/docs -t 'type-check|${pages.join('|')}'`] : []),
  ]
  console.log(`changed files: ${changed.length}; their test files: ${tests.length}`)
  for (const path of tests) console.log(`  ${path}`)
  const advice = [
    ...(distantCount > 0
      ? [`Left to CI: ${distantCount} test files that import it indirectly.`]
      : []),
    ...(suites.length > 0 ? ['The change also needs:', ...suites.map(each => `  ${each}`)] : []),
  ]
  return { checks: isOfAll ? everything.checks : own, tests, advice }
}

const binaries = join(repositoryRoot, 'node_modules', '.bin')
// The tools' launchers look up node in PATH, and must find the version in the lockfile.
const env = { ...process.env, PATH: `${binaries}${delimiter}${process.env.PATH ?? ''}` }

/** Returns the step's last line of output. On failure, prints all output and returns undefined. */
function run({ command, args }: Step): string | undefined {
  const { status, error, stdout, stderr } = spawnSync(join(binaries, command), args, {
    cwd: repositoryRoot,
    env: { ...env, NO_COLOR: '1' },
    encoding: 'utf8',
    maxBuffer: 256 * 1024 * 1024,
  })
  if (status === 0) return stdout.trimEnd().split('\n').at(-1) ?? ''
  console.log(`${stdout}${stderr}${error?.message ?? ''}`.trimEnd())
  return undefined
}

function check({ checks, tests, advice }: Plan): boolean {
  const testing = { name: 'tests', command: 'vitest', args: ['run', ...tests] }
  for (const step of tests.length > 0 ? [...checks, testing] : checks) {
    const startMs = performance.now()
    const closingLine = run(step)
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    if (closingLine === undefined) {
      console.log(`check failed: ${step.name}`)
      return false
    }
    console.log(`${step.name.padEnd(12)}${seconds.padStart(6)} s  ${closingLine}`.trimEnd())
  }
  console.log([...advice, 'check passed'].join('\n'))
  return true
}

function main(): void {
  const flag = { type: 'boolean' } as const
  const options = { changed: flag, 'no-tests': flag, help: flag }
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  if (values.help) return void console.log(usage)
  if (positionals.length > (values.changed ? 1 : 0)) throw new Error(usage)
  const plan = values.changed ? planOf(changedFiles(repositoryRoot, positionals[0])) : everything
  if (plan.checks.length + plan.tests.length === 0)
    return void console.log('nothing was checked; name an earlier commit, as in --changed HEAD~1')
  if (!check(values['no-tests'] ? { ...plan, tests: [] } : plan)) process.exitCode = 1
}

try {
  main()
} catch (error) {
  console.error((error as Error).message)
  process.exitCode = 2
}
