// Prints the slowest files, the skipped and the failed tests, the commands that replay failed
// seeds, and `N passed, N failed[, N skipped]` as the last line of every test run. A file that
// fails to load and an error outside any test each count as one failure.
import { writeSync } from 'node:fs'
import type { SerializedError } from 'vitest'
import type { Reporter, TestModule } from 'vitest/node'

const slowestCount = 10

export default class SummaryReporter implements Reporter {
  #summary: string | undefined

  onInit(): void {
    process.once('exit', code => {
      if (this.#summary !== undefined) writeSync(1, `${this.#summary}\n`)
      else if (code !== 0) writeSync(1, '0 passed, 1 failed\n')
    })
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    const counts = { passed: 0, failed: unhandledErrors.length, skipped: 0 }
    for (const module of modules) {
      let failedTests = 0
      for (const test of module.children.allTests()) {
        const { state } = test.result()
        if (state === 'failed') failedTests += 1
        counts[state === 'pending' ? 'skipped' : state] += 1
      }
      if (failedTests === 0 && module.state() === 'failed') counts.failed += 1
    }
    const skipped = counts.skipped > 0 ? `, ${counts.skipped} skipped` : ''
    const result = `${counts.passed} passed, ${counts.failed} failed${skipped}`
    const outside = unhandledErrors.map(error => {
      return failureLine(`outside a test, in ${error.VITEST_TEST_PATH ?? 'Vitest'}`, [error])
    })
    const notes = [...modules.flatMap(notesOn), ...outside]
    this.#summary = [...timeReport(modules), ...notes, result].join('\n')
  }
}

function notesOn(module: TestModule): string[] {
  const path = module.relativeModuleId
  const tests = [...module.children.allTests()].map(test => ({
    name: test.fullName,
    ...test.result(),
  }))
  const failed = tests
    .filter(({ state }) => state === 'failed')
    .map(({ name, errors }) => failureLine(`${path} > ${name}`, errors))
  const ofHooks = [module, ...module.children.allSuites()].flatMap(each => each.errors())
  if (ofHooks.length > 0) failed.push(failureLine(path, ofHooks))
  return [...skipLines(path, tests), ...failed, ...replayLines(path, tests)]
}

function failureLine(where: string, errors: Outcome['errors']): string {
  return `FAILED: ${where}: ${errors?.[0]?.message.replaceAll(/\s+/g, ' ').slice(0, 300)}`
}

interface Outcome {
  readonly name: string
  readonly state: string
  readonly note?: string | undefined
  readonly errors?: readonly { readonly message: string }[] | undefined
}

/** One line for each reason. */
export function skipLines(path: string, tests: readonly Outcome[]): string[] {
  const skipped = tests.filter(({ state }) => state === 'skipped')
  return [...Map.groupBy(skipped, ({ note }) => note)].map(([note, { length }]) => {
    return `SKIPPED: ${length} in ${path}${note === undefined ? '' : `: ${note}`}`
  })
}

/** One line for each seed that a failed test has in its name, or else in its error. */
export function replayLines(path: string, tests: readonly Outcome[]): string[] {
  const seeds = tests
    .filter(({ state }) => state === 'failed')
    .map(({ name, errors }) => /\bseed[ =](\d+)/i.exec(`${name}\n${errors?.[0]?.message}`)?.[1])
    .filter(seed => seed !== undefined)
  return [...new Set(seeds)].map(seed => `Replay: SEEDS=${seed}..${seed} npx vitest run ${path}`)
}

/** Empty for a run of a few files, whose durations are already on the screen. */
function timeReport(modules: readonly TestModule[]): string[] {
  if (modules.length <= slowestCount) return []
  const line = (ms: number, what: string): string => {
    return `${(ms / 1_000).toFixed(1).padStart(7)} s  ${what}`
  }
  const files = modules.map(module => {
    const { collectDuration, duration } = module.diagnostic()
    return { path: module.relativeModuleId, ms: collectDuration + duration }
  })
  const slowest = files.sort((a, b) => b.ms - a.ms).slice(0, slowestCount)
  return [
    'Slowest files (wall-clock time; files run in parallel):',
    ...slowest.map(({ path, ms }) => line(ms, path)),
    line(performance.now(), `total for ${modules.length} files`),
  ]
}
