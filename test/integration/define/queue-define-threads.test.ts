// The handlers of a definition in worker threads.

import { BroadcastChannel } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { failures, pages } from '../queue-handlers/defined.ts'
import { testCluster } from '../test-cluster.ts'

test('a thread has the schemas, middleware, defaults and serializer of its definition', async () => {
  await using cluster = await testCluster({ durability: 'memory' })
  const queue = pages.using(cluster.client())
  const module = new URL('../queue-handlers/defined.ts', import.meta.url)
  const unknown = await (await queue.open()).add('unknown', undefined)
  const worker = await queue.worker(module)
  worker.on('error', () => {})
  const [url, echo] = [new URL('https://example.com/'), new URL('https://example.com/9')]
  const statuses = new Set<unknown>()
  const channel = new BroadcastChannel('outcomes of visit')
  onTestFinished(() => channel.close())
  channel.onmessage = message => statuses.add((message as MessageEvent).data)
  for (const before of [undefined, 'a+']) {
    const job = await queue.add('visit', { url, pattern: 'a+' }, { key: 'k' })
    expect(await job.waitUntilFinished()).toEqual({ echo, where: 'pages false', before })
    await expect.poll(() => statuses).toEqual(new Set(['suspended', 'completed']))
    statuses.clear()
    expect((await queue.output(job.id).next()).value.value).toEqual(echo)
  }
  expect(await (await queue.add('flaky', 1)).waitUntilFinished()).toBe(false)
  await expect((await queue.add('wrong')).waitUntilFinished()).rejects.toThrow(
    'completed, but the result of job wrong',
  )
  await queue.add('later', new Date(0))
  const death = { data: new Date(0), message: expect.stringContaining('7') }
  await expect.poll(() => failures).toEqual([death])
  expect(await queue.getJob(unknown.id)).toMatchObject({ attemptsMade: 0 })
  await expect(queue.worker(module, { use: [] })).rejects.toThrow('pass use to threadHandler')
  const plain = queue.worker(new URL('../queue-handlers/socket-output.ts', import.meta.url))
  await expect(plain).rejects.toThrow('threadHandler(handlers)')
  const missing = queue.worker(new URL('../queue-handlers/missing.ts', import.meta.url))
  await expect(missing).rejects.toMatchObject({ code: 'ERR_HANDLER' })
  // The first worker still runs.
  expect(await (await queue.add('keyed', {})).waitUntilFinished()).toBe('key')
  await queue.close()
}, 120_000)

test('without a definition, a module exports its error classes', async () => {
  await using cluster = await testCluster({ durability: 'memory' })
  await using queue = await cluster.client().queue('payments')
  queue.worker(new URL('../queue-handlers/listed-errors.ts', import.meta.url))
  expect(await (await queue.add('pay', 1)).waitUntilFinished()).toBe(true)
})

test('a thread holds a job whose step was renamed in the finally of a retried one', async () => {
  await using cluster = await testCluster({ durability: 'memory' })
  const backoff = { type: 'fixed', delay: 3_600_000 } as const
  await using queue = await cluster.client().queue('orders', { attempts: 2, backoff })
  queue.worker(new URL('../queue-handlers/renamed.ts', import.meta.url)).on('failed', () => {})
  const { id } = await queue.add('order', 'charge')
  const job = () => expect.poll(() => queue.getJob(id), { timeout: 60_000 })
  await job().toMatchObject({ state: 'delayed' })
  await queue.update(id, { data: 'pay' })
  await queue.promote(id)
  await job().toMatchObject({ held: { step: 'charge', newStep: 'pay' } })
  await queue.update(id, { data: 'charge' })
  await queue.retry(id)
  await job().toMatchObject({ state: 'completed', steps: [{ value: true }, { value: 0 }] })
}, 120_000)
