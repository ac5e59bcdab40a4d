// The checks to run before every commit: format and lint, types, style, layers, unused code and
// unit tests (`--no-tests` skips the tests). Stops at the first failure and prints its output. The
// last line is `check passed` or names the step that failed.

import { spawnSync } from 'node:child_process'
import { delimiter, join } from 'node:path'
import { repositoryRoot, simulationTests } from './repository.ts'

interface Step {
  readonly name: string
  readonly command: string
  readonly args: readonly string[]
}

/** The fastest steps run first. */
const steps: readonly Step[] = [
  { name: 'biome', command: 'biome', args: ['ci', '--colors=off', '--error-on-warnings', '.'] },
  { name: 'types', command: 'tsc', args: ['-p', 'tsconfig.json'] },
  { name: 'pure types', command: 'tsc', args: ['-p', 'tsconfig.pure.json'] },
  // Node 20's library and types, plus the globals that the build substitutes
  // (docs/internals/design/runtime.md#the-bundle).
  { name: 'Node 20', command: 'tsc', args: ['-p', 'tsconfig.packages.json'] },
  { name: 'UI types', command: 'tsc', args: ['-p', 'packages/console/ui'] },
  { name: 'tidy', command: 'node', args: ['scripts/tidy.ts'] },
  { name: 'layers', command: 'node', args: ['scripts/layers.ts'] },
  { name: 'knip', command: 'knip', args: [] },
  {
    name: 'unit tests',
    command: 'vitest',
    args: ['run', '--project', '*:unit', '--exclude', simulationTests],
  },
]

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

function check(): boolean {
  const isShort = process.argv.includes('--no-tests')
  for (const step of isShort ? steps.slice(0, -1) : steps) {
    const startMs = performance.now()
    const closingLine = run(step)
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    if (closingLine === undefined) {
      console.log(`check failed: ${step.name}`)
      return false
    }
    console.log(`${step.name.padEnd(12)}${seconds.padStart(6)} s  ${closingLine}`.trimEnd())
  }
  console.log('check passed')
  return true
}

if (!check()) process.exitCode = 1
