// Runs the Python and Java programs of docs/queues/other-languages.md. They install their clients
// first.

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { execute, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import { readFile } from '../../../scripts/repository.ts'
import { fetchJars, javacFlags, javaFlags, run } from '../interop/applications/jvm.ts'
import { installLibrdkafka } from '../interop/librdkafka.ts'
import { testCluster } from '../test-cluster.ts'

const tools = { python: ['python3 -m pip'], java: ['javac', 'mvn'] }
const patience = { timeout: 120_000, interval: 200 }
const lockMs = 1_000

/** The only change to the page's code: the job with `net` 5 takes several times the lock. */
function withLongJob(code: string): string {
  const ms = 6 * lockMs
  return code
    .replace(
      'def handle(data):',
      `import time\n$&\n    if data["net"] == 5: time.sleep(${ms / 1_000})`,
    )
    .replace(/Object handle\(.*/, `$& if (data.get("net").asInt() == 5) Thread.sleep(${ms});`)
}

async function pagePrograms(language: string, brokers: readonly string[]) {
  const cwd = temporaryDirectory()
  const page = readFile('docs/queues/other-languages.md')
  const blocks = [...page.matchAll(/^```(\w+) (\S+)\n(.*?)^```/gms)]
  const files = blocks
    .filter(block => block[1] === language)
    .map(([, , name = '', code = '']) => {
      writeFileSync(join(cwd, name), withLongJob(code))
      return join(cwd, name)
    })
  expect(files).toHaveLength(3)
  const env = { ...process.env, KAFKA_BROKERS: brokers.join(',') }
  let [file, argsOf] = ['python3', (name: string) => [`${name.toLowerCase()}.py`]]
  if (language === 'java') {
    const classPath = ['-cp', [join(await fetchJars(), '*'), cwd].join(delimiter)]
    await run('javac', [...javacFlags, ...classPath, ...files])
    file = 'java'
    argsOf = name => [
      ...javaFlags,
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
      ...classPath,
      name,
    ]
  } else Object.assign(env, await installLibrdkafka())
  return {
    start(name: string): void {
      spawn(file, argsOf(name), { cwd, env, stdio: ['ignore', 'ignore', 'inherit'] })
    },
    async add(net: number, attempts = 2): Promise<string> {
      const options = { cwd, env, timeout: patience.timeout }
      return (
        await execute(file, [...argsOf('Add'), `${net}`, `${attempts}`], options)
      ).stdout.trim()
    },
  }
}

test.for(Object.entries(tools))(
  "the manual's %s programs use a queue",
  { timeout: 600_000 },
  async ([language, commands], { skip }) => {
    const missing = commands.find(
      each => spawnSync(`${each} --version`, { shell: true }).status !== 0,
    )
    skip(missing !== undefined, `install ${missing}`)
    const config = {
      'group.share.min.record.lock.duration.ms': lockMs,
      'group.share.record.lock.duration.ms': lockMs,
    }
    const cluster = await testCluster({ durability: 'memory', config })
    onTestFinished(() => cluster.close())
    const kafka = new Kafka({ brokers: cluster.bootstrapServers })
    const programs = await pagePrograms(language, cluster.bootstrapServers)
    await using invoices = await kafka.queue('invoices')
    await using mails = await kafka.queue('mails')
    await using admin = kafka.admin()
    await using producer = kafka.producer()
    await admin.createTopics({ topics: [{ topic: 'orders' }, { topic: 'orders-malformed' }] })

    const long = await invoices.add('long', { net: 5 })
    const urgent = await invoices.add('urgent', { net: 10 }, { priority: 'high' })
    const failing = await invoices.add('failing', {}, { attempts: 2, backoff: false })
    programs.start('Worker')
    expect(await programs.add(100)).toBe('completed {"gross":120}')
    expect(await programs.add(-1)).toBe('dead net must be positive')
    expect(await programs.add(1, 0)).toMatch(/^dead .*options\.attempts must/)
    expect(await long.waitUntilFinished()).toEqual({ gross: 6 })
    await expect(failing.waitUntilFinished()).rejects.toThrow(/'net'|is null/)
    const [first, second] = [await invoices.getJob(urgent.id), await invoices.getJob(long.id)]
    expect(Number(second?.finishedAt) - Number(first?.finishedAt)).toBeGreaterThan(5 * lockMs)
    expect(second).toMatchObject({ attemptsMade: 0 })
    expect(await invoices.getJob(failing.id)).toMatchObject({ attemptsMade: 2 })

    const values = [
      '{"net":10,"email":"a"}',
      '{"net":',
      null,
      '{"net":1}',
      '{"net":20,"email":"b"}',
    ]
    await producer.send({
      topic: 'orders',
      messages: values.map(value => ({ value, partition: 0 })),
    })
    programs.start('Feed')
    await expect
      .poll(() => invoices.getJob('order-0-4'), patience)
      .toMatchObject({ result: { gross: 24 } })
    const waiting = async () => (await mails.getWaiting()).map(job => job.data)
    await expect.poll(waiting, patience).toEqual([{ to: 'a' }, { to: 'b' }])
    const ends = await admin.fetchTopicOffsets('orders-malformed')
    expect(ends.reduce((sum, { high }) => sum + Number(high), 0)).toBe(3)
  },
)
