// Queues with more cancellations than a worker keeps in memory.

import { expect, test } from 'vitest'
import {
  rememberedBytes,
  rememberedJobs,
} from '../../../../packages/client/src/queue/apache-kafka/limits.ts'
import { eventsOf, onKafka } from '../world.ts'

const topic = 'mail.job-control'

test(
  'a cancelled job does not run even if its worker has evicted the cancellation',
  onKafka(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    const worker = queue.worker(() => {})
    const events = eventsOf(worker)
    await queue.add('first', 0)
    await world.until(() => events.length === 1)
    worker.pause()
    await world.clock.sleep(10_000)
    await queue.cancel((await queue.add('second', 0)).id)
    // A few large cancellations fill the worker's memory at less cost than 200,000 real ones.
    const value = Buffer.alloc(1_000_000)
    const messages = Array.from({ length: (2 * rememberedBytes) / value.length + 3 }, (_, i) => {
      return { partition: 0, key: `${i}`, value, headers: { 'klamm.event': 'cancelled' } }
    })
    await using producer = kafka.producer()
    for (const message of messages) await producer.send({ topic, messages: [message] })
    await world.clock.sleep(1_000)
    worker.resume()
    await world.until(() => events.length === 2)
    expect(events).toEqual(['completed first', 'cancelled second'])
  }),
)

test(
  'the cancellation limit includes concurrent cancellations and those of other processes',
  onKafka(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    await queue.add('waiting', 0)
    await world.clock.sleep(1_000)
    await using producer = kafka.producer()
    const messages = Array(rememberedJobs - 1).fill({ partition: 0, value: null })
    await producer.send({ topic, messages })
    const cancel = (id: string) => queue.cancel(id).catch(error => error.code)
    expect(await Promise.all(['a', 'b'].map(cancel))).toEqual(['requested', 'ERR_BUFFER_FULL'])
    const events = eventsOf(queue.worker(() => {}))
    await world.until(() => events.length === 1)
    expect(await cancel('b')).toBe('requested')
  }),
)
