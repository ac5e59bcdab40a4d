// Starts a subscription's worker. That is the worker of a queue definition whose jobs are the
// events that have a handler.

import { jobLimits } from '@klamm/protocol/jobs'
import { foreignEventId } from '@klamm/protocol/subscriptions'
import { invalid, KafkaError } from '../../errors.ts'
import { checkInteger, checkOneOf, mustBe } from '../../option-checks.ts'
import { inMs } from '../../queue/common/durations.ts'
import {
  confirmationWaitMs,
  maxConcurrency,
  maxThreads,
  maxTimerMs,
} from '../../queue/common/limits.ts'
import { handleOnly, whenClosed } from '../../queue/definitions/definitions.ts'
import { checkLabel } from '../../queue/options/options.ts'
import type { Declared } from '../../queue/setup/subscriptions.ts'
import type { Job, WorkerOptions } from '../../queue/types/types.ts'
import type { Worker } from '../../queue/working/worker.ts'
import { definitionOf } from '../define-queue.ts'
import { deployLink, type QueueCode } from '../deploy-link.ts'
import { beforeRun } from '../job-kind.ts'
import { checkOnFailure } from '../on-failure.ts'
import { dataOption } from '../serdes.ts'
import { isPlain } from '../stored-values.ts'
import { threadLinkOf } from '../threads.ts'
import type { FailureHandler } from '../types.ts'
import type { Values } from '../values.ts'
import { isModule, optionNames as ofWorkers, unlessExiting } from '../workers.ts'
import { checkOptionNames, type DefinedTopic } from './defined-topic.ts'
import { restoreTypes } from './event-types.ts'
import { checkEventNames, positionOf, queueOf, startOf } from './subscription.ts'
import type { AnyTopic, FailedEvent, SubscribeOptions } from './types.ts'

/** About five hours in all, so that an outage of a database makes no dead letters. */
const defaultAttempts = 30
const defaultBackoff = { type: 'exponential', delay: 1_000, maxDelay: 900_000 } as const

const settingNames = [
  'attempts',
  'backoff',
  'limiter',
  'history',
  'deadLetterRetention',
  'removedSteps',
  'schemaWait',
  'onFailure',
]
const workerOptionNames = [...ofWorkers, 'errors']
const optionNames = [
  'from',
  'events',
  'skip',
  'deliverLate',
  'deadLetterHoldsKey',
  ...settingNames,
  ...workerOptionNames,
]

export function subscribingOf(topic: DefinedTopic): Pick<AnyTopic, 'subscribe' | 'threadHandler'> {
  return {
    subscribe(name: string, handlers: unknown, options: SubscribeOptions = {}) {
      return unlessExiting(topic.whileOpen(subscribe(topic, name, handlers, options)), topic.client)
    },
    threadHandler(name, handlers, options) {
      const events = handledEvents(topic, handlers)
      const queue = queueFor(topic, queueOf(topic, name), events, {})
      return Object.assign(queue.threadHandler(handlers as never, options), {
        [handleOnly]: events,
      })
    },
  }
}

/** Checks the arguments of `subscribe`, without I/O. */
function planOf(topic: DefinedTopic, name: string, handlers: unknown, options: SubscribeOptions) {
  const queueName = queueOf(topic, name)
  checkOptionNames('subscribe', options, optionNames)
  const part = (names: readonly string[]): object =>
    Object.fromEntries(Object.entries(options).filter(([option]) => names.includes(option)))
  const from = startOf(options.from ?? 'end')
  const events = handledEvents(topic, handlers, options.events)
  const queue = queueFor(topic, queueName, events, part(settingNames))
  checkWorkerOptions(handlers, options)
  const declared = declaredBy(topic, events, options)
  if (!isModule(handlers)) queue.threadHandler(handlers as never, part(['use', 'errors']))
  return { queueName, part, from, events, queue, declared }
}

export function subscriberCode(
  topic: DefinedTopic,
  name: string,
  handlers: unknown,
  options: SubscribeOptions,
): QueueCode {
  const events = options.events ?? Object(handlers)[handleOnly]
  const { queue, declared } = planOf(topic, name, handlers, { ...options, events })
  const subscriber = { ...declared, unnamed: topic.options.defaultEvent }
  return { ...Object(queue)[deployLink], subscriber }
}

async function subscribe(
  topic: DefinedTopic,
  name: string,
  handlers: unknown,
  options: SubscribeOptions,
): Promise<Worker> {
  const { queueName, part, from, events, queue, declared } = planOf(topic, name, handlers, options)
  const { subscriptions } = await topic.open()
  if (isModule(handlers)) {
    const target = { name: queueName, defined: { options: {}, hasState: false } }
    await subscriptions.checkModule(handlers, threadLinkOf(target, events))
  }
  await subscriptions.start(queue, {
    name,
    from,
    events,
    declared,
    hasOnFailure: options.onFailure !== undefined,
    unnamed: topic.options.defaultEvent,
  })
  const worker = await queue.worker(
    handlers as never,
    { ...part(workerOptionNames), [handleOnly]: declared } as object,
  )
  subscriptions.noteWorker(name, options.name, events, worker[whenClosed]())
  return worker
}

function declaredBy(
  topic: DefinedTopic,
  events: readonly string[],
  options: SubscribeOptions,
): Declared {
  const { skip = [], deliverLate = true, deadLetterHoldsKey } = options
  checkEventNames('skip', skip, 0)
  checkOneOf('deliverLate', deliverLate, [true, false])
  checkOneOf('deadLetterHoldsKey', deadLetterHoldsKey, [true, false])
  const both = skip.find(name => events.includes(name))
  if (both !== undefined) throw invalid(`the event ${both} has a handler, so skip must not list it`)
  const known = Object.keys(topic.options.events).filter(name => !events.includes(name))
  return {
    known: known.sort().slice(0, jobLimits.items),
    skips: skip.toSorted(),
    deliversLate: deliverLate,
    deadHoldsKey: deadLetterHoldsKey,
  }
}

/** The worker would reject them too late, when the brokers count on its handlers already. */
function checkWorkerOptions(
  handlers: unknown,
  options: SubscribeOptions & { use?: unknown },
): void {
  const given = inMs<WorkerOptions>(options)
  const { concurrency = 1, timeout = 1, completionDelay = 0, name, stopBetweenSteps } = given
  checkInteger('concurrency', concurrency, 1, isModule(handlers) ? maxThreads : maxConcurrency)
  checkInteger('timeout', timeout, 1, maxTimerMs)
  checkInteger('completionDelay', completionDelay, 0, confirmationWaitMs)
  checkOneOf('stopBetweenSteps', stopBetweenSteps, [true, false])
  if (name !== undefined) checkLabel('the name of a worker', name)
  if (isModule(handlers) && (options.use !== undefined || options.errors !== undefined))
    throw invalid('use and errors cannot be sent to a thread; pass them to threadHandler')
}

function queueFor(
  topic: DefinedTopic,
  name: string,
  events: readonly string[],
  settings: SubscribeOptions,
) {
  const jobOf = (event: string) => ({
    data: topic.options.events[event],
    [beforeRun]: (job: Job): Promise<void> | undefined => {
      describeEvent(topic, job)
      restoreTypes(job)
      return (job.data ?? null) === null ? setEmptyData(job, topic.event(event)) : undefined
    },
  })
  const jobs = Object.fromEntries(events.map(event => [event, jobOf(event)]))
  const { attempts = defaultAttempts, backoff = defaultBackoff } = settings
  const own = { jobs, attempts, backoff, version: topic.options.version, ordered: true }
  const onFailure = withEvents(topic, settings.onFailure)
  const options = { ...settings, ...own, onFailure, [dataOption]: topic.serde }
  return definitionOf(name, options, topic.client, false)
}

function describeEvent(
  topic: DefinedTopic,
  job: Pick<Job, 'id' | 'timestamp'> & { eventId?: string; isLate?: boolean },
): void {
  const position = positionOf(topic, job.id)
  Object.assign(job, position)
  // A job that 0.6.0 has stored has no event id, nor has one that was added directly.
  job.eventId ??= position.offset < 0 ? job.id : foreignEventId(position, job.timestamp)
  job.isLate ??= false
}

/** Also an event without a handler or without data has its position. */
function withEvents(
  topic: DefinedTopic,
  handler: SubscribeOptions['onFailure'],
): FailureHandler | undefined {
  checkOnFailure(handler)
  if (handler === undefined) return undefined
  return (job, error, context) => {
    describeEvent(topic, job)
    return handler(job as FailedEvent, error, context)
  }
}

/** A tombstone and the JSON `null` are null, or undefined for a schema that accepts only that. */
async function setEmptyData(job: Job, { schema, subject }: Values): Promise<void> {
  for (const data of [null, undefined]) {
    const { issues } = await schema['~standard'].validate(data)
    if (issues === undefined) return void Object.assign(job, { data })
  }
  const advice = 'make its schema nullable to handle tombstones'
  throw new KafkaError('ERR_SERIALIZATION', `${subject} has no value; ${advice}`)
}

function handledEvents(
  topic: DefinedTopic,
  handlers: unknown,
  listed?: readonly string[],
): string[] {
  const all = Object.keys(topic.options.events)
  if (typeof handlers === 'function' || isModule(handlers)) {
    if (listed === undefined) return all
    if (!Array.isArray(listed) || listed.length === 0)
      throw mustBe('events', 'an array of at least one name', listed)
    for (const event of listed) topic.event(event)
    return all.filter(event => listed.includes(event))
  }
  if (listed !== undefined)
    throw invalid('the option events is only for a module or a single function; remove it')
  // An instance of a class may have other members.
  const own = isPlain(handlers) ? Object.keys(handlers) : undefined
  for (const event of own ?? []) topic.event(event)
  const handled = all.filter(event => own?.includes(event) ?? event in Object(handlers))
  if (handled.length === 0) {
    const rule = `an object with a function for any of ${all.join(', ')}, or one function`
    throw mustBe(`the handlers of topic ${topic.name}`, rule, handlers)
  }
  for (const event of handled) {
    const handler: unknown = Reflect.get(Object(handlers), event)
    if (typeof handler !== 'function')
      throw mustBe(`the handler of ${topic.event(event).subject}`, 'a function', handler)
  }
  return handled
}
