// An instance is killed in the middle of its jobs, and stays down.

import { once } from 'node:events'
import { join } from 'node:path'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { createConsole } from '@klamm/console'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { bundledApplication } from '../package/bundled.ts'

/** More than a summary names. */
const ids = Array.from({ length: 7 }, (_, i) => `order-${i}`)

const victim = (options: object): string => `import { startBroker } from 'klamm'
  const broker = await startBroker(${JSON.stringify(options)})
  const queue = await broker.client().queue('orders')
  let running = 0
  const run = () => ++running === ${ids.length} && process.kill(process.pid, 'SIGKILL')
  queue.worker(() => new Promise(run), { concurrency: 20 })`

test('health, the log and the console name the held jobs, and a command releases them', async () => {
  const [directory, firstPort] = [temporaryDirectory(), await freePorts(3)]
  const addresses = [0, 1, 2].map(i => `127.0.0.1:${firstPort + i}`)
  const optionsOf = (i: number) => ({
    ...{ dataDirectory: join(directory, `${i}`), join: addresses, expect: 3, env: {} },
    mode: 'inline' as const,
    config: { 'offsets.topic.num.partitions': 1 },
    peers: { listen: addresses[i] },
  })
  const lines: string[] = []
  const write = (...parts: unknown[]): void => void lines.push(JSON.stringify(parts))
  const logger = { debug() {}, info: write, warn: write, error: write }
  const args = ['--input-type=module', '-e', victim(optionsOf(2))]
  const killed = once(
    spawn(process.execPath, args, { cwd: bundledApplication, stdio: 'ignore' }),
    'exit',
  )
  const brokers = await Promise.all([0, 1].map(i => startBroker({ ...optionsOf(i), logger })))
  await using stack = new AsyncDisposableStack()
  stack.defer(
    async () => void (await Promise.all(brokers.map(each => each.close({ timeoutMs: 0 })))),
  )
  const kafka = brokers[0]!.client()
  const queue = await kafka.queue('orders')
  await expect.poll(async () => (await kafka.admin().describeQuorum()).voters).toHaveLength(3)
  await queue.add('remind', 0, { jobId: 'tomorrow', delay: '1d' })
  await queue.addBulk(ids.map(jobId => ({ name: 'charge', data: 0, opts: { jobId } })))
  await killed
  queue.worker(() => 'charged')
  await expect
    .poll(async () => (await queue.getSummary()).stuck, { timeout: 90_000 })
    .toEqual({ reason: 'quorum', jobs: ids.length })

  const named = /order-\d.*charge.*klamm queue release/
  const health = async () => JSON.stringify(await Promise.all(brokers.map(each => each.health())))
  await expect.poll(health).toMatch(named)
  expect(lines.find(line => line.includes('klamm queue release'))).toMatch(/order-\d.*charge/)
  const page = stack.use(createConsole({ broker: brokers[0], token: false }))
  const response = await page.fetch(new Request('http://localhost/api/v1/queues/orders'))
  expect(await response.text()).toMatch(named)
  const run = async (...words: string[]) =>
    (await klamm(...words, '--json', '--data-directory', optionsOf(0).dataDirectory)).out
  await expect
    .poll(() => run('cluster', 'health', '--page', `http://${addresses[2]}`))
    .toMatch(named)

  expect(JSON.parse(await run('queue', 'release', 'orders')).released.sort()).toEqual(ids)
  for (const id of ids) expect(await queue.waitUntilFinished(id)).toBe('charged')
  expect(await queue.getJob('tomorrow')).toMatchObject({ state: 'delayed' })
  await expect.poll(health).not.toMatch(named)
  expect(lines.join()).toContain('the jobs that were held after a crash may run')
})
