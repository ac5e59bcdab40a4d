// A worker whose broker has lost its cluster, although the worker still reaches the queue's leader.

import { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { onStore } from '../world.ts'

test(
  'a long job is not aborted while its leader responds',
  onStore(async (client, { clock }) => {
    const { options } = client.origin()
    const kafka = new Kafka({ ...options, env: { ...options.env, isBrokerCutOff: () => true } })
    // One request to each leader is short, because it also probes that leader.
    const idle = await kafka.queue('idle')
    idle.worker(() => {})
    await clock.sleep(2_000)
    const queue = await kafka.queue('q', { attempts: 1 })
    const signals: AbortSignal[] = []
    queue.worker(async (_, { signal }) => {
      signals.push(signal)
      await clock.sleep(25_000)
    })
    await queue.add('a', 1)
    await clock.sleep(30_000)
    expect(signals.map(({ aborted }) => aborted)).toEqual([false])
    expect(await queue.getSummary()).toMatchObject({ totals: { failed: 0, completed: 1 } })
  }),
)
