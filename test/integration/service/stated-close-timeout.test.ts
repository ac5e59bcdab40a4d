// The default broker closes the workers of an application that handles a signal itself.

import { setImmediate } from 'node:timers/promises'
import { TestClock } from '@klamm/base/testing'
import { Kafka } from '@klamm/client'
import { OpenClients } from '@klamm/cluster/internal/clients/open-clients'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

test("the application's timeout holds, and other workers get the default", async () => {
  await using cluster = await testCluster({ mode: 'inline', zones: 1 })
  const clock = new TestClock()
  const clients = new OpenClients(clock)
  await using queue = await new Kafka(cluster.client().origin().options, clients).queue('slow')
  const finish = Promise.withResolvers<void>()
  const busyWorker = async () => {
    const started = Promise.withResolvers<AbortSignal>()
    const worker = queue.worker((_job, { signal }) => {
      started.resolve(signal)
      return finish.promise
    })
    await queue.add('job', 1)
    return { worker, signal: await started.promise }
  }
  const [early, late, other] = [await busyWorker(), await busyWorker(), await busyWorker()]
  void early.worker.close({ timeoutMs: '10m' })
  const stopped = clients.stopConsumers()
  for (let second = 0; second < 60; second++) {
    if (second === 20) void late.worker.close({ timeoutMs: '10m' })
    clock.advance(1_000)
    await setImmediate()
  }
  await expect.poll(() => other.signal.aborted).toBe(true)
  expect([early.signal.aborted, late.signal.aborted]).toEqual([false, false])
  finish.resolve()
  await stopped
})
