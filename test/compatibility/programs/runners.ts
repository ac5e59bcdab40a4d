// Runs the compiler and Vitest in the directory of a release, and collects their results.

import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import type { JsonTestResults } from 'vitest/node'
import { repositoryRoot } from '../../../scripts/repository.ts'

export interface Result {
  readonly file: string
  /** The full name of a test, or `compiles`. */
  readonly name: string
  /** Empty if it has passed. */
  readonly errors: readonly string[]
}

const binOf = (name: string): string => join(repositoryRoot, 'node_modules', '.bin', name)

/** With the release's own compiler options. Errors in files that `files` import count too. */
export function compile(cwd: string, files: readonly string[]): Result[] {
  const compilerOptions = { noUnusedLocals: false }
  const config = { extends: './tsconfig.json', compilerOptions, include: [], files }
  writeFileSync(join(cwd, 'programs.json'), JSON.stringify(config))
  const args = ['-p', 'programs.json', '--pretty', 'false']
  const { status, stdout, stderr } = spawnSync(binOf('tsc'), args, { cwd, encoding: 'utf8' })
  const found = [...stdout.matchAll(/^(\S+)(\(\d+,\d+\): error .*(?:\n .*)*)/gm)]
  if (status !== 0 && found.length === 0) throw new Error(`tsc failed: ${stdout}${stderr}`)
  const errors = Map.groupBy(found, ([, file]) => file as string)
  return [...new Set([...files, ...errors.keys()])].map(file => {
    return {
      file,
      name: 'compiles',
      errors: errors.get(file)?.map(([, , text = '']) => text) ?? [],
    }
  })
}

/** With the release's own Vitest config. */
export function runTests(
  cwd: string,
  files: readonly string[],
  flags: readonly string[],
): Result[] {
  const results: Result[] = []
  const unrun = new Set(files)
  if (files.length === 0) return results
  const output = ['--reporter=default', '--reporter=json', '--outputFile=results.json']
  const args = ['run', ...files.map(file => join(cwd, file)), ...output, ...flags]
  const { stderr } = spawnSync(binOf('vitest'), args, {
    cwd,
    stdio: ['ignore', 'inherit', 'pipe'],
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })
  writeFileSync(join(cwd, 'failures.txt'), stderr)
  const report: JsonTestResults = JSON.parse(readFileSync(join(cwd, 'results.json'), 'utf8'))
  for (const { name: path, message, status, assertionResults: tests } of report.testResults) {
    const file = relative(cwd, path)
    unrun.delete(file)
    for (const { fullName: name, status, failureMessages } of tests) {
      if (status !== 'passed' && status !== 'failed') continue
      results.push({ file, name, errors: (failureMessages ?? []).map(withOwnFrames) })
    }
    if (message || (status === 'failed' && tests.every(each => each.status !== 'failed'))) {
      results.push({ file, name: 'the file', errors: [message || 'a hook has failed'] })
    }
  }
  const errors = [...unrun].map(file => `${file} was not run`)
  // The JSON report omits them.
  errors.push(...(/Vitest caught \d+ unhandled error.*/s.exec(stderr) ?? []))
  if (errors.length > 0) results.push({ file: 'Vitest', name: 'the run', errors })
  return results
}

function withOwnFrames(error: string): string {
  return error.replaceAll(/\n +at (?!.*\.test\.ts).*/g, '')
}
