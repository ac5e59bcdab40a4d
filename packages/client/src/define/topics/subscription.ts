// A subscription's names and positions, and the handle with which an operator controls it.

import { Buffer } from 'node:buffer'
import { jobLimits } from '@klamm/protocol/jobs'
import { eventPositionOf, subscriptionQueueOf } from '@klamm/protocol/subscriptions'
import { mustBe } from '../../option-checks.ts'
import { checkQueueName } from '../../queue/common/topics.ts'
import { checkLabel } from '../../queue/options/options.ts'
import type { Queue } from '../../queue/queue.ts'
import type { DeadLetter } from '../../queue/types/types.ts'
import { prepareDeserializer } from '../../serde/prepare.ts'
import type { Serde } from '../../serde/serde.ts'
import { serdeOf } from '../serdes.ts'
import { checkOptionNames, type DefinedTopic } from './defined-topic.ts'
import type { DeadEvent, TopicEvent, TopicPosition, TopicSubscription } from './types.ts'

const rawBytes: Serde<Uint8Array> = {
  serialize: bytes => bytes,
  deserialize: bytes => Buffer.from(bytes),
}

export function queueOf(topic: DefinedTopic, name: string): string {
  if (typeof name !== 'string' || !/^[\w.-]{1,100}$/.test(name))
    throw mustBe('the name of a subscription', "1 to 100 letters, digits, '.', '_' or '-'", name)
  const queue = subscriptionQueueOf(topic.name, name)
  checkQueueName(queue)
  return queue
}

export function startOf(from: TopicPosition): Exclude<TopicPosition, Date> {
  if (from === 'start' || from === 'end') return from
  const ms = typeof from === 'number' ? from : from?.getTime?.()
  if (Number.isSafeInteger(ms) && ms >= 0) return ms
  throw mustBe('from', "'start', 'end', a Date, or a number of ms since the epoch", from)
}

export function checkEventNames(option: string, names: readonly string[], min: number): void {
  if (!Array.isArray(names) || names.length < min || names.length > jobLimits.items)
    throw mustBe(option, `an array of ${min} to ${jobLimits.items} names of events`, names)
  for (const name of names) checkLabel(`a name in ${option}`, name)
}

export function positionOf(
  topic: DefinedTopic,
  jobId: string,
): Pick<TopicEvent, 'topic' | 'partition' | 'offset'> {
  const position = eventPositionOf(jobId)
  return position?.topic === topic.name
    ? position
    : { topic: topic.name, partition: -1, offset: -1 }
}

export function subscriptionOf(topic: DefinedTopic, name: string): TopicSubscription {
  const queueName = queueOf(topic, name)
  const open = async <Data>(data: Serde<Data>): Promise<Queue<Data>> =>
    await (await topic.client()).queue<Data>(queueName, { create: false, data })
  // No queue stays open, because the subscription may be deleted and created again between calls.
  const withQueue = async <T>(work: (queue: Queue<Uint8Array>) => Promise<T>): Promise<T> => {
    await using queue = await open(rawBytes)
    return await work(queue)
  }
  const settling =
    (action: 'deliver' | 'drop') =>
    async (options: { readonly events?: readonly string[] | undefined } = {}): Promise<number> => {
      checkOptionNames(`${action}PassedOver`, options, ['events'])
      if (options.events !== undefined) checkEventNames('events', options.events, 1)
      const { subscriptions } = await topic.find()
      return await subscriptions.settlePassedOver(name, { ...options, action })
    }
  return {
    name,
    queueName,
    deliverPassedOver: settling('deliver'),
    dropPassedOver: settling('drop'),
    deadLetters: {
      async list(options) {
        const letters = await withQueue(queue => queue.deadLetters.list(options))
        return await Promise.all(letters.map(letter => eventOf(topic, letter)))
      },
      redrive: which => withQueue(queue => queue.deadLetters.redrive(which)),
      remove: which => withQueue(queue => queue.deadLetters.remove(which)),
    },
    describe: async () => await (await topic.find()).subscriptions.describe(name),
    pause: () => withQueue(queue => queue.pause()),
    resume: () => withQueue(queue => queue.resume()),
    async replay(options) {
      checkOptionNames('replay', options, ['from'])
      const from = startOf(options.from)
      await (await topic.find()).subscriptions.replay(name, from)
    },
    delete: async () => await (await topic.find()).subscriptions.delete(name),
    open: () => open(serdeOf(topic.serde)),
  }
}

async function eventOf(topic: DefinedTopic, letter: DeadLetter<Uint8Array>): Promise<DeadEvent> {
  const event = {
    ...letter,
    ...positionOf(topic, letter.id),
    bytes: letter.data ?? Buffer.alloc(0),
  }
  try {
    const [serde, context] = [serdeOf(topic.serde), { topic: topic.name, field: 'value' }] as const
    await prepareDeserializer(serde, event.bytes, context)
    return { ...event, data: letter.data && (serde.deserialize(letter.data, context) ?? null) }
  } catch (error) {
    return { ...event, data: undefined, dataError: (error as Error).message }
  }
}
