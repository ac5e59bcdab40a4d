import { expect, test } from 'vitest'
import { tidyProblems } from './tidy.ts'

const head = '// What this is for.\n'
const somewhere = 'packages/broker/src/network/frames.ts'
const pure = 'packages/broker/src/partition/core/leader.ts'

function messages(text: string, path = somewhere): string[] {
  return tidyProblems(path, head + text).map(({ line, message }) => `${line}: ${message}`)
}

interface Case {
  readonly code: string
  readonly message: RegExp
  /** A file in which the code is reported. */
  readonly path?: string
  /** A file in which the same code is allowed. */
  readonly allowed?: string
}

const time = /^2: .* bypasses Env/

const caught: readonly Case[] = [
  { code: 'const a = Date.now()', message: time, allowed: 'packages/base/src/node/clock.ts' },
  { code: 'const a = new Date()', message: time, allowed: 'bench/src/main.ts' },
  { code: 'const a = performance.now()', message: time, allowed: 'scripts/check.ts' },
  { code: 'const a = performance\n  .now()', message: time },
  { code: 'setTimeout(f, 1)', message: time, allowed: 'test/integration/kcat.test.ts' },
  { code: 'globalThis.setTimeout(f, 1)', message: time },
  { code: 'const later = setTimeout', message: time },
  { code: 'setInterval(f, 1)', message: time },
  { code: 'setImmediate(f)', message: time, allowed: 'packages/sim/src/scheduler.ts' },
  { code: 'setImmediate(f)', message: time, allowed: 'packages/a/src/a.test.ts' },
  { code: 'process.nextTick(f)', message: time },
  { code: 'queueMicrotask(f)', message: time },
  { code: 'AbortSignal.timeout(5)', message: time },
  { code: 'Math.random()', message: time, path: 'test/simulation/workload/swarm.ts' },
  { code: 'crypto.randomUUID()', message: time },
  { code: 'randomUUID()', message: time },
  { code: 'new FinalizationRegistry(f)', message: time },
  { code: 'f(`\x24{Date.now()}`)', message: time },
  { code: 'async function f() {}', message: /synchronous/, path: pure, allowed: somewhere },
  { code: 'const a: Promise<void> = b', message: /synchronous/, path: 'packages/base/src/heap.ts' },
  {
    code: 'await a',
    message: /synchronous/,
    path: 'packages/raft/src/log.ts',
    allowed: 'packages/base/src/env/once.ts',
  },
  { code: 'fs.mkdtempSync(a)', message: /fixture/, path: 'test/a/a.ts', allowed: somewhere },
  { code: 'export default f', message: /named exports/, allowed: 'vitest.config.ts' },
  { code: 'export { f as default }', message: /named exports/ },
  { code: "test.only('a', f)", message: /every test must run/, path: 'packages/a/src/a.test.ts' },
  {
    code: "describe.skip('a', f)",
    message: /every test must run/,
    path: 'packages/a/src/a.test.ts',
  },
  { code: "test.concurrent.skip('a', f)", message: /every test must run/ },
  { code: "it.todo('a')", message: /every test must run/ },
  { code: 'try { f() } catch {}', message: /empty catch/ },
  { code: 'try { f() } catch (error) {\n  // It does not matter.\n}', message: /empty catch/ },
  {
    code: 'const a = b as unknown as C',
    message: /through unknown/,
    allowed: 'test/integration/interop/java.ts',
  },
  { code: 'const a = b as\n  unknown as C', message: /through unknown/ },
  { code: 'enum A { B }', message: /enums and namespaces/ },
  { code: 'export const enum A { B }', message: /enums and namespaces/ },
  { code: 'namespace A {}', message: /enums and namespaces/ },
  { code: 'declare namespace A {}', message: /enums and namespaces/ },
  { code: `// ${'TODO'}: later`, message: /^2: TODO/ },
  { code: `/* a\n ${'FIXME'} */`, message: /FIXME/ },
  { code: `f() // ${'XXX'}`, message: /XXX/ },
  { code: `// @ts-${'ignore'}`, message: /suppresses type errors/ },
  { code: `const a = '${'/root'}/secret'`, message: /^2: machine-specific path/ },
  { code: `// see ${'/home'}/me/notes`, message: /machine-specific path/ },
  { code: `const a = ${'b + '.repeat(30)}b`, message: /^2: line has 131 characters/ },
  { code: `// ${'word '.repeat(21)}`, message: /^2: line has/ },
  { code: `function f() {\n${'  g()\n'.repeat(69)}}`, message: /^2: function has 71 lines/ },
]
for (const { code, message, path, allowed } of caught) {
  const title = code.length > 60 ? `${code.slice(0, 60)}…` : code
  test(`reports: ${title.replaceAll('\n', ' ')}`, () => {
    const found = messages(code, path)
    expect(found).toHaveLength(1)
    expect(found[0]).toMatch(message)
  })
  if (allowed !== undefined) {
    test(`allowed in ${allowed}: ${title}`, () => {
      expect(messages(code, allowed)).toEqual([])
    })
  }
}

const fine = [
  "const a = 'Date.now() and new Date()'",
  '// Date.now() would be wrong here.',
  'const a = clock.setTimeout(f, 1)',
  'const a = setTimeouts',
  'const a = new DateRange()',
  "const a = b as unknown // as it came from 'c'",
  'try { f() } catch (error) {\n  throw g(error)\n}',
  'promise.catch(() => undefined)',
  'const enumerate = 1\nenumerate(a)',
  'const skip = a.skip()',
  'export { a as defaults }',
  `test('a sentence so long that it does not fit but is one string ${'x'.repeat(60)}', () => {})`,
  `function f() {\n${'  g()\n'.repeat(68)}}`,
  `const a = 1\n${'f()\n'.repeat(600)}`,
  "const a = '/workspaces/x'",
  "const a = 'https://example.org/work/x/root/y'",
  "const todo = 'todo'",
]
for (const code of fine) {
  test(`accepts: ${code.slice(0, 70).replaceAll('\n', ' ')}`, () => {
    expect(messages(code)).toEqual([])
  })
}

test('every file except a test needs a header comment of one to eight lines', () => {
  const headMessages = (text: string, path = somewhere) =>
    tidyProblems(path, text).map(({ message }) => message)
  expect(headMessages('export const a = 1\n')[0]).toMatch(/missing header comment/)
  expect(headMessages('\n// Late.\n')[0]).toMatch(/missing header comment/)
  expect(headMessages('//\nexport const a = 1\n')[0]).toMatch(/missing header comment/)
  expect(headMessages('// a\n'.repeat(9))[0]).toMatch(/header comment has 9 lines/)
  expect(headMessages('// a\n'.repeat(8))).toEqual([])
  expect(headMessages(`// a\n${'//   key | value\n'.repeat(15)}`)).toEqual([])
  expect(headMessages('//   drawing\n')[0]).toMatch(/missing header comment/)
  expect(headMessages('#!/usr/bin/env node\n// a\n')).toEqual([])
  expect(headMessages('/**\n * a\n */\n')).toEqual([])
  expect(headMessages('export const a = 1\n', 'packages/a/src/a.test.ts')).toEqual([])
})

test('a test suite may exceed the function length limit, but a single test may not', () => {
  const step = '  f()\n'
  const suite = `function suite() {\n${`  test('a', () => {\n${step.repeat(40)}  })\n`.repeat(3)}}`
  expect(messages(suite, 'packages/base/src/testing/storage-contract.ts')).toEqual([])
  expect(messages(suite)).toHaveLength(1)
  const long = `test('a', () => {\n${step.repeat(70)}})`
  expect(messages(long, 'packages/a/src/a.test.ts')[0]).toMatch(/function has 72 lines/)
})

test('documents are checked only for machine-specific paths', () => {
  const text = `${'word '.repeat(40)}\nsee ${'/work'}/main\n`
  expect(tidyProblems('README.md', text)).toEqual([
    {
      path: 'README.md',
      line: 2,
      message: `machine-specific path: use a relative path (${'/work'}/main)`,
    },
  ])
})
