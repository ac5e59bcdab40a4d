// One wait for several events.

import { defineQueue, typed } from '@klamm/client/queue'
import { expect, expectTypeOf, test } from 'vitest'
import { checkAnySignals } from '../../steps/surroundings.ts'
import { onStore } from '../world.ts'

test.each([1, 2])('a loop gets the signals of all its events in order (seed %i)', checkAnySignals)

test(
  'a definition gives each event its type and value, and getJob names the events',
  onStore(async (client, { clock }) => {
    const signals = { seen: typed<bigint>(), stop: typed<void>() }
    const chats = defineQueue('chats', { client, jobs: { chat: { signals } } })
    await chats.worker({
      async chat(_, { step }) {
        const ids: number[] = []
        for (;;) {
          const next = await step.waitForAnyEvent(`turn-${ids.length}`, ['seen', 'stop'])
          if (next?.event !== 'seen') return [ids, next]
          expectTypeOf(next.value).toEqualTypeOf<bigint>()
          ids.push(Number(next.value * 1n))
        }
      },
    })
    const job = await chats.add('chat')
    await clock.sleep(1_000)
    await Promise.all([1, 2].map(id => chats.signal(job.id, 'seen', BigInt(id))))
    await chats.signal(job.id, 'stop')
    expect(await job.waitUntilFinished()).toEqual([[1, 2], { event: 'stop', value: true }])
    expect((await chats.getJob(job.id))?.steps[2]).toMatchObject({
      event: 'stop',
      events: ['seen', 'stop'],
    })
  }),
)

test(
  'wrong arguments of step.waitForAnyEvent fail the job',
  onStore(async kafka => {
    const queue = await kafka.queue<{ events?: unknown; options?: object }>('chats')
    queue.worker(({ data }, { step }) =>
      step.waitForAnyEvent('a', data.events as never, data.options),
    )
    const end = async (data: object) => (await queue.add('a', data)).waitUntilFinished()
    for (const events of [undefined, 'stop', [], Array(33).fill('a')])
      await expect(end({ events })).rejects.toThrow('an array of 1 to 32 names')
    await expect(end({ events: [1] })).rejects.toThrow('an event must')
    await expect(end({ events: ['a'], options: { event: 'b' } })).rejects.toThrow('waitForAnyEvent')
  }),
)
