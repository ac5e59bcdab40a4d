// Tests the tarballs with the tools that applications use: compiler, test runners, bundler and
// pnpm.

import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { beforeAll, expect, test } from 'vitest'
import { client, klamm } from '../../../scripts/package/entries.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import {
  buildTimeoutMs,
  builtPackages,
  installedApplication,
  installedCommand,
  npmInstall,
  pnpmCommand,
  tool,
} from './installed.ts'
import {
  applicationDirectory,
  nodeOf,
  type Outcome,
  oldestNode,
  programs,
  run,
} from './workplace.ts'

const node = process.execPath

function printed(stdout: string): Outcome {
  return { status: 0, stdout, stderr: '' }
}

function writeJson(directory: string, name: string, value: object): void {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, name), JSON.stringify(value))
}

beforeAll(async () => void (await installedApplication()), buildTimeoutMs)

/** In the source, private fields would keep this from compiling. */
const inputTyped = `import type { Queue } from 'klamm'
export const asInput = (queue: Queue<{ n?: 1 }, 1, { n: 1 }>): Queue<{ n?: 1 }, 1> => queue
`

test('TypeScript 5 checks all declarations, and compiles a service', async () => {
  const directory = await applicationDirectory()
  const tsc = join(await tool('typescript', '5.9.3'), 'bin', 'tsc')
  // The declarations of `klamm/bullmq` need BullMQ; see bullmq.test.ts.
  const subpaths = Object.keys(klamm.entries).filter(name => name !== 'index' && name !== 'bullmq')
  const imports = subpaths.map((name, i) => `export * as entry${i} from 'klamm/${name}'\n`)
  writeFileSync(join(directory, 'entries.mts'), [...imports, inputTyped].join(''))
  const compile = (options: object) => {
    const compilerOptions = { target: 'es2022', lib: ['es2022'], strict: true, ...options }
    const files = ['typed.ts', 'entries.mts']
    writeJson(directory, 'tsconfig.json', { compilerOptions, files })
    return run(directory, node, tsc)
  }
  expect(await compile({ module: 'node16', skipDefaultLibCheck: true })).toEqual(printed(''))
  const bundler = { module: 'esnext', moduleResolution: 'bundler', noEmit: true, declaration: true }
  expect(await compile({ ...bundler, skipLibCheck: true })).toEqual(printed(''))
  const outcome = await run(directory, await nodeOf(oldestNode), 'typed.js')
  expect(outcome).toEqual(printed('3 true true\n'))
})

test('the package has no test helpers, and its declarations name no workspace package', async () => {
  const root = dirname(await installedCommand())
  const read = (name: string): string => readFileSync(join(root, name), 'utf8')
  const maps = globSync('*.js.map', { cwd: root })
  const sources = maps.flatMap(name => JSON.parse(read(name)).sources as string[])
  expect(sources).toContain('packages/cluster/src/start-cluster.ts')
  const helper = /^packages\/.*(?:\/testing\/|\.test\.ts$)|\/(?:vitest|fast-check)\//
  expect(sources.filter(path => helper.test(path))).toEqual([])
  const internal = /@klamm\/(?!client|cluster)\w+|["']@klamm\/|\bpackages\/\w+\/src/g
  const declarations = globSync('*.d.ts', { cwd: root })
  expect(declarations.flatMap(name => read(name).match(internal) ?? [])).toEqual([])
})

test('only the tracing entry point needs the optional OpenTelemetry package', async () => {
  const root = dirname(await installedCommand())
  const needsIt = (name: string): boolean =>
    readFileSync(join(root, name), 'utf8').includes('require("@opentelemetry/api")')
  expect(globSync('*.js', { cwd: root }).filter(needsIt)).toEqual(['opentelemetry.js'])
})

test('publint and attw find no problem', async () => {
  const tarballs = await builtPackages()
  const publint = await import(join(await tool('publint', '0.3.25'), 'src', 'index-node.js'))
  const attw = await import(
    join(await tool('@arethetypeswrong/core', '0.18.5'), 'dist', 'index.js')
  )
  for (const path of [tarballs.klamm, tarballs.client]) {
    const bytes = new Uint8Array(readFileSync(path))
    const { messages } = await publint.publint({ pack: { tarball: bytes.buffer } })
    expect(messages).toEqual([])
    const { problems, types } = await attw.checkPackage(attw.createPackageFromTarballData(bytes))
    expect({ problems, types }).toEqual({ problems: [], types: { kind: 'included' } })
  }
})

test('Jest runs a cluster test and the example without a custom environment', async () => {
  const directory = await applicationDirectory()
  const jest = join(await tool('jest', '30.5.2'), 'bin', 'jest.js')
  const example = join(repositoryRoot, 'examples', 'tests', 'jest', 'orders.test.js')
  cpSync(example, join(directory, 'orders.test.js'))
  const settings = { testMatch: ['**/jest.cjs', '**/*.test.js'], testTimeout: 120_000 }
  writeJson(directory, 'package.json', { jest: settings })
  const { status, stderr } = await run(
    directory,
    await nodeOf(oldestNode),
    jest,
    '--no-cache',
    '-i',
  )
  expect(stderr).toMatch(/Tests: +3 passed, 3 total/)
  expect(stderr).not.toMatch(/did not exit|Warning/)
  expect(status).toBe(0)
})

test('vitest', async () => {
  const directory = await applicationDirectory()
  cpSync(join(directory, 'vitest.mjs'), join(directory, 'cluster.test.mjs'))
  const vitest = join(repositoryRoot, 'node_modules', 'vitest', 'vitest.mjs')
  const outcome = await run(directory, node, vitest, 'run', '--globals', '--testTimeout=120000')
  expect(outcome).toMatchObject({ status: 0, stdout: expect.stringMatching(/Tests +1 passed/) })
})

test('runs in an esbuild bundle that marks klamm as external', async () => {
  const directory = await applicationDirectory()
  const esbuild = join(await tool('esbuild', '0.28.2'), 'bin', 'esbuild')
  const flags = ['--bundle', '--platform=node', '--external:klamm', '--outfile=out/service.js']
  expect(await run(directory, esbuild, 'service.cjs', ...flags)).toMatchObject({ status: 0 })
  expect(await run(directory, node, 'out/service.js')).toEqual(printed('before,after\n'))
})

test.each(['esbuild', 'rolldown'])('%s names the remedy if klamm is not external', async name => {
  const command =
    name === 'esbuild'
      ? [join(await tool('esbuild', '0.28.2'), 'bin', 'esbuild'), '--bundle']
      : [node, join(repositoryRoot, 'node_modules', 'rolldown', 'bin', 'cli.mjs')]
  const [program = '', ...args] = [...command, 'service.cjs', '--platform=node']
  const { status, stdout, stderr } = await run(await applicationDirectory(), program, ...args)
  expect(stdout + stderr).toContain('do-not-bundle-klamm--mark-it-as-external')
  expect(status).toBe(1)
})

test('runs in a service of a pnpm monorepo after pnpm deploy --prod', async () => {
  const [workspace, deployed] = [temporaryDirectory(), temporaryDirectory()]
  cpSync((await builtPackages()).klamm, join(workspace, 'vendor', 'klamm.tgz'))
  const service = join(workspace, 'services', 'orders')
  cpSync(programs, service, { recursive: true })
  const dependencies = { klamm: 'file:../../vendor/klamm.tgz' }
  writeJson(service, 'package.json', { name: 'orders', version: '1.0.0', dependencies })
  writeJson(workspace, 'package.json', { private: true })
  writeJson(workspace, 'pnpm-workspace.yaml', {
    packages: ['services/*'],
    allowBuilds: { lmdb: false, 'msgpackr-extract': false },
  })
  const pnpm = await pnpmCommand()
  expect(await run(workspace, pnpm, 'install', '--prefer-offline')).toMatchObject({ status: 0 })
  const deploy = ['--filter', 'orders', 'deploy', '--prod', deployed]
  expect(await run(workspace, pnpm, ...deploy)).toMatchObject({ status: 0 })
  rmSync(workspace, { recursive: true })
  expect(await run(deployed, node, 'service.cjs')).toEqual(printed('before,after\n'))
})

test('@klamm/client installs without LMDB, and produces to a cluster', async () => {
  const [directory, application] = [temporaryDirectory(), await applicationDirectory()]
  await npmInstall(directory, [(await builtPackages()).client])
  const absent = klamm.dependencies.filter(name => !client.dependencies.includes(name))
  expect(absent).toContain('lmdb')
  expect(absent.filter(name => existsSync(join(directory, 'node_modules', name)))).toEqual([])
  const program = `
    import { createRequire } from 'node:module'
    import { Kafka } from '@klamm/client'
    const { startCluster } = createRequire(${JSON.stringify(`${application}/`)})('klamm')
    const cluster = await startCluster({ zones: 1, mode: 'inline', port: 0, logLevel: 'silent' })
    await cluster.ready()
    const producer = new Kafka({ brokers: cluster.bootstrapServers }).producer()
    const [{ offset }] = await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    await producer.close()
    await cluster.close()
    console.log(offset)`
  const args = ['--input-type=module', '-e', program]
  expect(await run(directory, await nodeOf(oldestNode), ...args)).toEqual(printed('0\n'))
})
