// What a newcomer meets in development: the log, the command, and programs for KafkaJS and MSK.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import kafkajs from 'kafkajs'
import { expect, test, vi } from 'vitest'
import { newProgram } from '../../../packages/cli/src/program.ts'
import { readFile } from '../../../scripts/repository.ts'
import { freePorts } from '../free-ports.ts'
import { bundledApplication } from '../package/bundled.ts'
import { testCluster } from '../test-cluster.ts'

function workspace(): string {
  const cwd = temporaryDirectory()
  writeFileSync(join(cwd, '.git'), '')
  mkdirSync(join(cwd, 'node_modules'))
  symlinkSync(join(bundledApplication, 'node_modules/klamm'), join(cwd, 'node_modules/klamm'))
  return cwd
}

function run(cwd: string, program: string) {
  return execute(process.execPath, ['--input-type=module', '-e', program], { cwd, env: {} })
}

test('in development, the start logs one line of text, and a stack has its own lines', async () => {
  const { stderr } = await run(
    workspace(),
    `import { defineQueue } from 'klamm/queue'
    const mail = defineQueue('mail', { attempts: 1, jobs: { send: {} } })
    await mail.worker({ send() { throw new Error('no\\x1baddress') } })
    await (await mail.add('send')).waitUntilFinished().catch(() => {})
    await mail.close()`,
  )
  expect(stderr).toMatch(/^klamm warn: jobs are stored in the development directory/)
  expect(stderr.match(/\.klamm-dev/g)).toHaveLength(1)
  expect(stderr).toMatch(/^ {2}Error: no address\n +at /m)
  expect(stderr).not.toContain('"level"')
})

test('`klamm topic ls` lists the topics of the workspace', async () => {
  const cwd = workspace()
  await run(
    cwd,
    `import { defineTopic, typed } from 'klamm/queue'
    await defineTopic('signups', { events: { created: typed() } }).publish('created', 1)`,
  )
  const program = await newProgram(['topic'])
  program.setOptionValueWithSource('brokers', `127.0.0.1:${await freePorts(1)}`, 'default')
  using _cwd = vi.spyOn(process, 'cwd').mockReturnValue(cwd)
  using out = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  using err = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  await program.parseAsync(['topic', 'ls'], { from: 'user' })
  expect(out.mock.calls.join()).toContain('signups')
  expect(err.mock.calls.join()).toContain('using .klamm-dev')
})

test("the manual's stand-in for kafkajs serves import and require", async () => {
  const cwd = workspace()
  const files = readFile('docs/reference/kafkajs.md').matchAll(/^echo '(.*)' > (\S+)$/gm)
  for (const [, text = '', name = ''] of files) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    writeFileSync(join(cwd, name), text)
  }
  symlinkSync(join(cwd, 'vendor/kafkajs'), join(cwd, 'node_modules/kafkajs'))
  const { stdout } = await run(
    cwd,
    `import { createRequire } from 'node:module'
    import { Kafka } from 'kafkajs'
    import { Kafka as Ours } from 'klamm/kafkajs'
    console.log(Kafka === Ours, createRequire(import.meta.url)('kafkajs').Kafka === Ours)`,
  )
  expect(stdout).toBe('true true\n')
})

test('KafkaJS can subscribe to a topic that its request creates', async () => {
  const config = { 'klamm.auto.create.topics.retriable': true }
  await using cluster = await testCluster({ zones: 1, config })
  const brokers = [...cluster.bootstrapServers]
  const kafka = new kafkajs.Kafka({ brokers, logLevel: 0, retry: { retries: 10 } })
  const subscribe = async (allowAutoTopicCreation: boolean): Promise<void> => {
    const consumer = kafka.consumer({ groupId: 'g', allowAutoTopicCreation })
    await consumer.connect()
    await consumer.subscribe({ topic: 'new' }).finally(consumer.disconnect)
  }
  await expect(subscribe(false)).rejects.toMatchObject({ type: 'UNKNOWN_TOPIC_OR_PARTITION' })
  await subscribe(true)
})

test("a queue logs the brokers' warning once, and works", async () => {
  const config = { 'klamm.queue.warning': 'not on MSK' }
  await using cluster = await testCluster({ zones: 1, config })
  const logger = { ...console, messageFirst: true, debug() {}, info() {}, warn: vi.fn() }
  await using queue = await cluster.client({ logger }).queue('mail')
  for (const data of [1, 2]) await queue.add('send', data, { delay: 3_600_000 })
  expect(await queue.getJobCounts()).toMatchObject({ delayed: 2 })
  expect(logger.warn.mock.calls.filter(([text]) => text === 'not on MSK')).toHaveLength(1)
})
