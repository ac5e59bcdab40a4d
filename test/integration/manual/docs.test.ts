// The snippets of the documentation type-check and run unchanged against the installed package.
//
// A block that begins with "```ts run" is a program; "```ts more" continues the previous one.
// The programs read the bootstrap servers from KAFKA_BROKERS. Each has a working directory of its
// own, in which a queue definition stores its jobs.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { filesBelow, readFile, repositoryRoot } from '../../../scripts/repository.ts'
import { Program as Process } from '../../runtimes/program.ts'
import { linkPackages } from '../package/cached-directory.ts'
import { buildTimeoutMs, installedApplication, installedCommand } from '../package/installed.ts'
import { nodeOf, oldestNode } from '../package/workplace.ts'
import { testCluster } from '../test-cluster.ts'

/** The folder is inside this package, so that the snippets' other imports resolve. */
const folder = fileURLToPath(new URL('../.cache/snippets/', import.meta.url))

interface Program {
  /** The page and line where the program starts, such as `guide.md:12`. */
  readonly name: string
  readonly file: string
  readonly code: string
}

const programs = filesBelow(['README.md', 'docs', 'examples', 'packages'], ['.md']).flatMap(path =>
  programsIn(path, readFile(path)),
)

/** The code of these pages must work on the oldest supported Node, and runs there. */
const firstPages = filesBelow(
  ['README.md', 'docs/start', 'docs/queues', 'docs/testing/queues.md'],
  ['.md'],
)

let cluster: Cluster
let oldNode: string

beforeAll(async () => {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  for (const { file, code } of programs) writeFileSync(file, code)
  linkPackages(await installedApplication(), folder)
  oldNode = await nodeOf(oldestNode)
  cluster = await testCluster({ durability: 'memory' })
}, buildTimeoutMs)

afterAll(async () => {
  await cluster?.close()
  rmSync(folder, { recursive: true, force: true })
})

test('the README and the guide contain runnable programs', () => {
  const pages = new Set(programs.map(({ name }) => name.replace(/:\d+$/, '')))
  expect([...pages]).toEqual(
    expect.arrayContaining(['README.md', 'docs/start/first-job.md', 'docs/start/first-topic.md']),
  )
})

test('the programs type-check with the usual strict options', async () => {
  const config = join(folder, 'tsconfig.json')
  const compilerOptions = {
    exactOptionalPropertyTypes: false,
    noUncheckedIndexedAccess: false,
    noUnusedLocals: false,
    noUnusedParameters: false,
  }
  const files = programs.map(({ file }) => file)
  const settings = { extends: join(repositoryRoot, 'tsconfig.json'), include: [], files }
  writeFileSync(config, JSON.stringify({ ...settings, compilerOptions }))
  const tsc = join(repositoryRoot, 'node_modules/.bin/tsc')
  const found = await execute(tsc, ['-p', config]).catch((error: { stdout: string }) => error)
  expect(found.stdout).toBe('')
})

// A reader's shell lacks NODE_ENV=test, under which the manual's programs refuse .klamm-dev.
beforeEach(() => {
  vi.stubEnv('NODE_ENV', undefined)
  return () => void vi.unstubAllEnvs()
})

test.each(programs.map(each => [each.name, each] as const))('%s runs', async (name, program) => {
  const env = { ...process.env, KAFKA_BROKERS: cluster.bootstrapServers.join(',') }
  const isOld = firstPages.some(page => name.startsWith(`${page}:`))
  const [node, file] = isOld ? [oldNode, `${program.file}.mjs`] : [process.execPath, program.file]
  // The broker of a definition logs its start at the level info.
  if (isOld) Object.assign(env, { KLAMM_BROKER_LOG_LEVEL: 'warn' })
  if (isOld) writeFileSync(file, stripTypeScriptTypes(program.code))
  // KafkaJS sets timers with negative delays, which makes Node print a warning.
  const args = ['--disable-warning=TimeoutNegativeWarning', file]
  const { stderr } = await execute(node, args, { cwd: emptyWorkspace(), env, timeout: 240_000 })
  // Embedded brokers log warnings to stderr, for example when the program has killed a broker.
  expect(stderr.replaceAll(/^\{"level":"warn".*\n/gm, '')).toBe('')
})

test('the benchmarks of README.md run', async () => {
  const commands = [...readFile('README.md').matchAll(/^npx klamm (bench .*)$/gm)]
  expect(commands).not.toEqual([])
  const lightLoad = ['--rate', '100', '--warm-up', '0']
  for (const [, command = ''] of commands) {
    const args = [await installedCommand(), ...command.split(' '), ...lightLoad]
    // An error, a lost record or a run without records gives an exit code other than 0.
    const { stdout } = await execute(oldNode, args, { cwd: emptyWorkspace(), timeout: 240_000 })
    expect(stdout).toContain('p99')
  }
})

test('the fault search of README.md reports the lines that the page shows', async () => {
  const blocks = /```js\n\/\/ (\S+)\n(.*?)```.*?```sh\nnpx (.*?)```.*?```text\n(.*?)\n```/s
  const [, name = '', code = '', command = '', report = ''] =
    blocks.exec(readFile('README.md')) ?? []
  const [cwd, application] = [emptyWorkspace(), await installedApplication()]
  linkPackages(application, cwd)
  writeFileSync(join(cwd, name), code)
  const env = { ...process.env, PATH: `${application}/node_modules/.bin:${process.env.PATH}` }
  const search = execute('sh', ['-c', command], { cwd, env, timeout: 240_000 })
  await expect(search).rejects.toMatchObject({ code: 1 })
  const { stdout, stderr } = await search.catch(error => error)
  for (const line of report.split('\n')) expect(stdout + stderr).toContain(line)
})

test('the first pages have no `using` declaration, also in fragments that do not run', () => {
  expect(firstPages.filter(page => /\busing \w+ =/.test(readFile(page)))).toEqual([])
})

test('docs/start/first-job.md uses no term of Kafka', () => {
  const terms = /\b(kafka|broker|topic|partition|producer|consumer|offset|record|replica)s?\b/gi
  expect(readFile('docs/start/first-job.md').match(terms)).toBeNull()
})

test('in docs/start/first-job.md, a worker runs the job of a script that has exited', async () => {
  const files = readFile('docs/start/first-job.md').matchAll(/```js\n\/\/ (\S+)\n(.*?)```/gs)
  for (const [, name, code] of files) writeFileSync(join(folder, name!), code!)
  const cwd = emptyWorkspace()
  await new Process(cwd, [oldNode, join(folder, 'add.mjs')]).finish()
  await using worker = new Process(cwd, [oldNode, join(folder, 'worker.mjs')])
  await worker.printed(/ada@example.com signed up in \d{4}/)
})

test('in docs/start/first-topic.md, a service gets an earlier script’s event', async () => {
  const files = readFile('docs/start/first-topic.md').matchAll(/```js\n\/\/ (\S+)\n(.*?)```/gs)
  for (const [, name, code] of files) writeFileSync(join(folder, name!), code!)
  const cwd = emptyWorkspace()
  await new Process(cwd, [oldNode, join(folder, 'shop.mjs')]).finish()
  await using billing = new Process(cwd, [oldNode, join(folder, 'billing.mjs')])
  await billing.printed(/invoice for order 1, placed in \d{4}/)
})

function emptyWorkspace(): string {
  const directory = temporaryDirectory()
  writeFileSync(join(directory, 'pnpm-workspace.yaml'), '')
  return directory
}

/**
 * Extracts the programs of a page. Code keeps its line numbers, so that errors point to the right
 * line of the page.
 */
function programsIn(path: string, text: string): Program[] {
  const found: { line: number; lines: string[] }[] = []
  let isCode = false
  text.split('\n').forEach((content, line) => {
    const fence = /^```(ts (run|more))?/.exec(content)
    if (fence !== null) {
      isCode = fence[1] !== undefined
      if (fence[2] === 'run') found.push({ line: line + 1, lines: [] })
    } else if (isCode) {
      const { lines = [] } = found.at(-1) ?? {}
      while (lines.length < line) lines.push('')
      lines.push(content)
    }
  })
  return found.map(({ line, lines }) => {
    const name = `${path}:${line}`
    const file = join(folder, `${name.replaceAll(/[/:.]/g, '-')}.ts`)
    return { name, file, code: `${lines.join('\n')}\n` }
  })
}
