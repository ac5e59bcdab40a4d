// Checks the style rules that the compiler and the linter do not cover. Part of `npm run check`;
// `node scripts/tidy.ts packages/base` checks one folder.

import { matchesGlob } from 'node:path'
import { functionLengths } from './function-lengths.ts'
import { isPure } from './pure.ts'
import { filesBelow, readFile, report } from './repository.ts'
import { lineAt, matchesIn, type Problem, type SourceFile, sourceFile } from './source-file.ts'

interface Rule {
  /** Matches each violation. Must have the `g` flag. */
  readonly pattern: RegExp
  readonly message: string
  /** Default: every file. */
  readonly appliesTo?: (path: string) => boolean
  /** Globs of exempt files. */
  readonly except?: readonly string[]
}

const maxLineLength = 100
const maxFunctionLines = 70
const maxHeadLines = 8

const tests = ['**/*.test.ts', '**/*.fuzz.ts']

/** Entry points, tools, the browser UI and the real Env, which may use real time. */
const realTime = [
  'packages/base/src/node/**',
  'packages/console/ui/**',
  'packages/library/src/browser.ts',
  // They replace Node's functions for users' programs, and test that.
  'packages/testing/src/simulation/node-globals{,.test}.ts',
  'packages/testing/src/check-handler/{shifted-globals,check-handler.test}.ts',
  'test/simulation/{aim,programs}/**',
  'scripts/**',
  'bench/**',
  'test/{integration,compatibility,chaos,history,long,memory}/**',
  'examples/**',
  '**/*.fuzz.ts',
  '**/main.ts',
]

const bannedGlobals: readonly Rule[] = [
  banned('Date.now', 'Clock.wallMs'),
  // Log entries, messages, AWS signatures and two libraries need a Date, built from the Clock.
  banned('new Date(', 'Clock.wallMs', [
    'packages/broker/src/backup/core/time-text.ts',
    'packages/broker/src/restore/core/choice.ts',
    'packages/node/src/join/founding-permission.ts',
    'packages/node/src/security/tls/expiry.ts',
    'test/simulation/queue/define/define-features.test.ts',
    'test/simulation/queue/working/retry-after.test.ts',
    'test/simulation/steps/exact/{handler,service}.ts',
    'packages/broker/src/cron/cron.ts',
    'packages/cli/src/bench/report.ts',
    'packages/client/src/kafkajs/logger.ts',
    // These restore the Dates in a job's data, and test that.
    'test/simulation/queue/define/on-failure.test.ts',
    'test/simulation/queue/working/delayed-error.test.ts',
    'packages/client/src/{define/stored-values,define/*.test,serde/validation,serde/plain-json*}.ts',
    'test/simulation/queue/define/define-queue.test.ts',
    'packages/client/src/queue/{errors/error-copies,steps/stored-errors.test}.ts',
    'test/simulation/queue/steps/replay-options.test.ts',
    'packages/node/src/security/iam/{connect-request,sigv4}.ts',
    'packages/node/src/security/oauth-validation/bearer-tokens.ts',
    'packages/client/src/define/topics/types.test.ts',
    'test/simulation/queue/define/define-topic.test.ts',
    'packages/msk/src/time.ts',
    'packages/schemas/src/avro/times.ts',
    'packages/schemas/src/*/format.test.ts',
  ]),
  banned('performance.now', 'Clock.monotonicMs'),
  // The exempt file implements the socket method of that name.
  banned('setTimeout', 'Clock or Timers', ['packages/cluster/src/clients/process-socket.ts']),
  banned('setInterval', 'Clock or Timers'),
  // The simulator's scheduler and tests use it to wait until pending promises have settled.
  banned('setImmediate', 'the scheduler of a Clock', [
    'packages/sim/src/scheduler.ts',
    '**/*.test.ts',
    '**/src/**/testing/**',
  ]),
  banned('process.nextTick', 'a promise'),
  banned('queueMicrotask', 'a promise'),
  banned('AbortSignal.timeout', 'Deadline'),
  banned('Math.random', 'Random'),
  banned('randomUUID', 'an entropy source of Env'),
  banned('FinalizationRegistry', 'an owner that disposes'),
]

/** The tests and their helpers, but for the programs that run where only `klamm` is installed. */
function usesFixture(path: string): boolean {
  const others = ['packages/base/src/testing/fixture.ts', 'examples/**', 'test/**/app/**']
  return isIn(path, [...tests, 'test/**', '**/src/**/testing/**']) && !isIn(path, others)
}

const otherRules: readonly Rule[] = [
  {
    // biome.json has the same rule for processes.
    pattern: /\bmkdtemp\w*/g,
    message: 'use @klamm/base/fixture, which cleans up after a failure too',
    appliesTo: usesFixture,
  },
  {
    pattern: /\b(?:async|await|Promise)\b/g,
    message: 'pure code must be synchronous',
    appliesTo: isPure,
  },
  {
    pattern: /\bexport\s+default\b|\bexport\s*\{[^}]*\bas\s+default\b/g,
    message: 'use named exports, not a default export',
    // Vitest, VitePress and Next.js require a default export from these files.
    except: [
      '**/*.config.ts',
      'examples/monorepo/apps/web/app/{layout,page}.tsx',
      'scripts/site/generator/vitepress/{config,theme/index}.ts',
      'scripts/summary-reporter.ts',
      'test/integration/queue-handlers/*',
    ],
  },
  {
    pattern: /\b(?:test|it|describe|suite|bench)(?:\.\w+)*\.(?:only|skip|todo|fails)\b/g,
    message: 'every test must run: remove the modifier and assert the current behaviour',
  },
  {
    pattern: /\bcatch\s*(?:\([^)]*\)\s*)?\{\s*\}/g,
    message: 'an empty catch hides bugs: handle the expected errors and rethrow the rest',
  },
  {
    pattern: /\bas\s+unknown\s+as\b/g,
    message: 'a cast through unknown bypasses type checking: narrow the type instead',
    except: [...tests, 'test/**'],
  },
  {
    pattern: /(?:^|[;{}\n])\s*(?:export\s+|declare\s+|const\s+)*(?:enum|namespace)\s+\w/g,
    message: 'Node cannot strip enums and namespaces: use a const object or a module',
  },
]

function banned(name: string, instead: string, except: readonly string[] = []): Rule {
  const escaped = name.replaceAll('.', '\\s*\\.\\s*').replace('new Date(', 'new\\s+Date\\s*\\(')
  // A method with the same name as a global is allowed, unless it is called on `globalThis`.
  const isPlain = /^\w+$/.test(name) && name !== 'randomUUID'
  const prefix = isPlain ? '(?:(?<![\\w$#.])|(?<=\\bglobalThis\\.))' : '(?<![\\w$#])'
  const suffix = name.endsWith('(') ? '' : '\\b'
  return {
    pattern: new RegExp(`${prefix}${escaped}${suffix}`, 'g'),
    message: `${name.replace('(', '')} bypasses Env: use ${instead}`,
    except: [...realTime, ...except],
  }
}

/** The style violations in one file. `path` is relative to the repository root. */
export function tidyProblems(path: string, text: string): Problem[] {
  const problems: Problem[] = machinePaths(path, text)
  if (!/\.tsx?$/.test(path)) return problems
  const file = sourceFile(path, text)
  for (const rule of [...bannedGlobals, ...otherRules]) {
    const matches = matchesIn(file, rule.pattern)
    // Globs are slower than patterns, and most files have no match.
    if (matches.length === 0 || rule.appliesTo?.(path) === false) continue
    if (rule.except !== undefined && isIn(path, rule.except)) continue
    for (const { line, text: found } of matches) {
      const excerpt = found.replaceAll(/\s+/g, ' ').slice(0, 40)
      problems.push({ path, line, message: `${rule.message} (${excerpt})` })
    }
  }
  problems.push(...lengthProblems(file), ...functionProblems(file), ...commentProblems(file))
  return problems.sort((a, b) => a.line - b.line)
}

function lengthProblems({ path, text }: SourceFile): Problem[] {
  const problems: Problem[] = []
  text.split('\n').forEach((line, index) => {
    if (line.length <= maxLineLength || isOneString(line)) return
    const message = `line has ${line.length} characters; the limit is ${maxLineLength}`
    problems.push({ path, line: index + 1, message })
  })
  return problems
}

/** Whether the line contains a long literal, which the formatter cannot wrap. */
function isOneString(line: string): boolean {
  return !/^\s*(?:\/\/|\/?\*)/.test(line) && /(['"`/]).{40,}\1/.test(line)
}

function functionProblems(file: SourceFile): Problem[] {
  const { path } = file
  // A test suite is a function that contains tests, so nested functions are counted separately.
  const isSuite = isIn(path, [...tests, '**/src/**/testing/**', 'test/**'])
  const problems: Problem[] = []
  for (const { line, lineCount, ownLineCount } of functionLengths(file)) {
    const counted = isSuite ? ownLineCount : lineCount
    if (counted <= maxFunctionLines) continue
    const message = `function has ${counted} lines; the limit is ${maxFunctionLines}`
    problems.push({ path, line, message })
  }
  return problems
}

function commentProblems(file: SourceFile): Problem[] {
  const { path, text, comments } = file
  const problems: Problem[] = []
  for (const { start, end } of comments) {
    const comment = text.slice(start, end)
    const line = lineAt(text, start)
    const leftover = /\b(?:TODO|FIXME|XXX)\b/.exec(comment)?.[0]
    if (leftover !== undefined)
      problems.push({
        path,
        line,
        message: `${leftover} in a comment: resolve it or file an issue`,
      })
    const directive = /@ts-(?:ignore|nocheck|expect-error)\b/.exec(comment)?.[0]
    // Type tests use this directive to assert that code does not compile.
    const isExpected = directive === '@ts-expect-error' && path.endsWith('/types.test.ts')
    if (directive !== undefined && !isExpected) {
      problems.push({
        path,
        line,
        message: `${directive} suppresses type errors: fix the types instead`,
      })
    }
  }
  if (isIn(path, tests)) return problems
  const head = headLines(text)
  if (head === 0) {
    problems.push({
      path,
      line: 1,
      message: 'missing header comment: describe the purpose of the file',
    })
  } else if (head > maxHeadLines) {
    const message = `header comment has ${head} lines; the limit is ${maxHeadLines}`
    problems.push({ path, line: 1, message })
  }
  return problems
}

/**
 * Counts the lines of prose in the header comment. Empty lines do not count, nor do diagrams and
 * examples, which are indented by three spaces.
 */
function headLines(text: string): number {
  let count = 0
  for (const line of text.replace(/^#!.*\n/, '').split('\n')) {
    if (!/^\s*(?:\/\/|\/\*|\*)/.test(line)) break
    if (/\w/.test(line) && !/^\s*(?:\/\/|\*) {3}/.test(line)) count += 1
  }
  return count
}

/** Finds absolute paths that are specific to one machine, in code, comments or documents. */
function machinePaths(path: string, text: string): Problem[] {
  const pattern = /(?<![\w.~-])\/(?:work|root|home|Users)\/[\w.-]+|\b[A-Z]:\\\\?Users\b/g
  return [...text.matchAll(pattern)].map(match => ({
    path,
    line: lineAt(text, match.index),
    message: `machine-specific path: use a relative path (${match[0]})`,
  }))
}

function isIn(path: string, globs: readonly string[]): boolean {
  return globs.some(glob => matchesGlob(path, glob))
}

if (import.meta.main) {
  const given = process.argv.slice(2)
  const paths = given.length > 0 ? given : ['.']
  const files = filesBelow(paths, ['.ts', '.tsx', '.md', '.json', '.yaml', '.txt'])
  const problems = files.flatMap(path => tidyProblems(path, readFile(path)))
  report('tidy', files.length, problems)
}
