// A stalled job of BullMQ may have killed an instance, and waits while no other may be lost.

import { temporaryDirectory } from '@klamm/base/fixture'
import { klammBackend } from '@klamm/client/bullmq'
import { Worker } from 'bullmq'
import { expect, test } from 'vitest'
import { bullQueue } from '../../compatibility/bullmq-contents.ts'
import { startService } from '../../compatibility/service-contents.ts'

test('a stalled job lets others pass while an instance is missing', async () => {
  const directory = temporaryDirectory()
  await using service = await startService(directory)
  const kafka = service.brokers[0].client()
  const admin = kafka.admin()
  await expect.poll(async () => (await admin.describeQuorum()).voters).toHaveLength(3)
  await using queue = bullQueue(kafka, 'mail')
  await queue.add('stalls', {})
  await service.brokers[2]!.close()
  const options = {
    connection: {},
    lockDuration: 200,
    stalledInterval: 200,
    maxStalledCount: 1_000,
  }
  await using stack = new AsyncDisposableStack()
  const worker = stack.adopt(new Worker('mail', null, options, klammBackend(kafka)), each =>
    each.close(),
  )
  const next = async () => (await worker.getNextJob('token', { block: false }))?.name
  expect(await next()).toBe('stalls')
  await worker.startStalledCheckTimer()
  await expect.poll(() => queue.getWaitingCount()).toBe(1)
  expect(await next()).toBeUndefined()
  const { stuck } = await (await kafka.queue('mail', { create: false })).getSummary()
  expect(stuck).toEqual({ reason: 'quorum', jobs: 1 })
  await queue.add('later', {})
  await expect.poll(next).toBe('later')
  expect(await queue.getJob('1')).toMatchObject({ attemptsStarted: 1 })
})
