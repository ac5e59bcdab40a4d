// Tests `klamm/bullmq` of the tarball with an installed BullMQ, and without a Redis client.

import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { buildTimeoutMs, installedApplication, installedCommand, tool } from './installed.ts'
import { applicationDirectory, nodeOf, oldestNode, run } from './workplace.ts'

beforeAll(async () => void (await installedApplication()), buildTimeoutMs)

/** Klamm is copied, so that it finds this BullMQ, and the shared application keeps having none. */
async function applicationWith(version: string): Promise<string> {
  const directory = await applicationDirectory()
  const modules = join(directory, 'node_modules')
  cpSync(dirname(await installedCommand()), join(modules, 'klamm'), { recursive: true })
  symlinkSync(await tool('bullmq', version), join(modules, 'bullmq'))
  return directory
}

test.each([
  { version: '6.2.0', format: 'c', node: oldestNode },
  { version: '6.9.14', format: 'm', node: process.versions.node },
])(
  'a typed program with BullMQ $version on Node $node runs a sandboxed processor',
  async ({ version, format, node }) => {
    const directory = await applicationWith(version)
    cpSync(join(directory, 'bullmq-service.ts'), join(directory, `main.${format}ts`))
    const tsc = join(await tool('typescript', '5.9.3'), 'bin', 'tsc')
    // BullMQ's declarations import those of the Redis clients.
    const flags = ['--strict', '--skipLibCheck', '--module', 'node16', '--target', 'es2022']
    const compiled = await run(directory, process.execPath, tsc, ...flags, `main.${format}ts`)
    expect(compiled).toEqual({ status: 0, stdout: '', stderr: '' })
    const outcome = await run(directory, await nodeOf(node), `main.${format}js`)
    expect(outcome).toEqual({ status: 0, stdout: '6 35 true\n', stderr: '' })
  },
)

/** The package `plugin` has BullMQ 6.2 of its own, and `old` has BullMQ 5. */
async function applicationWithCopies(): Promise<string> {
  const directory = await applicationWith('6.9.14')
  for (const [name, version] of Object.entries({ plugin: '6.2.0', old: '5.58.0' })) {
    const modules = join(directory, 'node_modules', name, 'node_modules')
    mkdirSync(modules, { recursive: true })
    symlinkSync(await tool('bullmq', version), join(modules, 'bullmq'))
    writeFileSync(join(modules, '..', 'index.js'), "module.exports = require('bullmq')")
  }
  return directory
}

const preload = 'klamm/bullmq/register'
const variables = ['LOG_LEVEL=silent', 'DEFAULTS=0.7', 'DATA_DIRECTORY=data'].map(
  each => `KLAMM_BROKER_${each}`,
)

test.each([
  [oldestNode, `--import ${preload} main.mjs`],
  [oldestNode, `--require ${preload} preloaded-service.cjs own-broker`],
  [process.versions.node, `--import ${preload} preloaded-service.cjs`],
  [process.versions.node, 'first-line.mjs own-broker'],
])('Node %s with %s covers all copies and sandboxes, and leaves signals', async (node, args) => {
  const directory = await applicationWithCopies()
  const main = "import { Queue } from 'bullmq'\nimport './preloaded-service.cjs'"
  writeFileSync(join(directory, 'main.mjs'), main)
  writeFileSync(join(directory, 'first-line.mjs'), `import '${preload}'\n${main}`)
  const outcome = await run(directory, 'env', ...variables, await nodeOf(node), ...args.split(' '))
  expect(outcome).toEqual({
    status: 0,
    stdout: 'second copy\nprocess\nthread\n3 0\n',
    stderr: expect.stringMatching(/^.* BullMQ 5\.58\.0 in \S+ keeps using Redis.*\n\(Use .*\n$/),
  })
  expect(existsSync(join(directory, 'data'))).toBe(!args.includes('own-broker'))
})

test('if the preload cannot start a broker, calls and workers report why', async () => {
  const program = `
    const { Queue, Worker } = require('bullmq')
    const options = { connection: { path: 'no-redis.sock' }, runRetryDelay: 100 }
    const queue = new Queue('a', options)
    const worker = new Worker('a', async () => {}, options)
    const failed = new Promise(resolve => worker.on('error', resolve))
    Promise.all([failed, queue.add('a', {}).catch(error => error)]).then(async errors => {
      await Promise.all([worker.close(), queue.close()])
      console.log(errors.map(({ message }) => message.includes('KLAMM_BROKER_DATA')).join())
    })`
  const args = ['NODE_ENV=production', process.execPath, '-r', preload, '-e', program]
  const outcome = await run(await applicationWith('6.9.14'), 'env', ...args)
  expect(outcome).toEqual({ status: 0, stdout: 'true,true\n', stderr: '' })
})

test('without the preload, a second copy that still uses Redis is named', async () => {
  const program = `
    const { FlowProducer, setDefaultBackendFactory } = require('bullmq')
    require('plugin')
    require('klamm').defaultClient().then(client => {
      setDefaultBackendFactory(require('klamm/bullmq').klammBackend(client))
      return new FlowProducer({ connection: { path: 'no-redis.sock' } }).close()
    })`
  const args = [...variables, process.execPath, '-e', program]
  const { stderr } = await run(await applicationWithCopies(), 'env', ...args)
  expect(stderr).toMatch(/another copy of BullMQ go to Redis: \S+6\.2\.0/)
})

test('BullMQ 5 gets one error, which names both versions', async () => {
  const directory = await applicationWith('5.58.0')
  const program = `
    const { setDefaultBackendFactory } = require('bullmq')
    const { Kafka } = require('klamm')
    const { klammBackend } = require('klamm/bullmq')
    try {
      setDefaultBackendFactory(klammBackend(new Kafka({ brokers: ['127.0.0.1:1'] })))
    } catch (error) {
      console.log(error.code, error.message)
    }`
  writeFileSync(join(directory, 'old.cjs'), program)
  expect(await run(directory, process.execPath, 'old.cjs')).toEqual({
    status: 0,
    stdout:
      'ERR_UNSUPPORTED_VERSION klamm/bullmq works with BullMQ 6.2 or a later 6.x, but found 5.58.0\n',
    stderr: '',
  })
})

test('BullMQ is not installed, bundled or loaded, and only its own entry has its types', async () => {
  const root = dirname(await installedCommand())
  expect(['bullmq', 'ioredis'].filter(name => existsSync(join(root, '..', name)))).toEqual([])
  const matching = (files: string, text: RegExp): string[] =>
    globSync(files, { cwd: root }).filter(name => text.test(readFileSync(join(root, name), 'utf8')))
  expect(matching('*.js', /\brequire\("(?:bullmq|ioredis)["/]/)).toEqual([])
  expect(matching('*.js.map', /node_modules\/(?:bullmq|ioredis)\//)).toEqual([])
  expect(matching('*.d.ts', /"bullmq"/)).toEqual(['bullmq.d.ts'])
})
