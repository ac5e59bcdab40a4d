// Creates BullMQ's objects for a test, and closes them after it. Each is given Klamm's backend,
// since one without it would connect to Redis.

import type { Kafka } from '@klamm/client'
import { klammBackend } from '@klamm/client/bullmq'
import {
  FlowProducer,
  type Processor,
  Queue,
  QueueEvents,
  type QueueOptions,
  Worker,
  type WorkerOptions,
} from 'bullmq'
import { onTestFinished } from 'vitest'

type Given<Options> = Partial<Omit<Options, 'connection'>>

/** Stands for one process. `errors` gets the `error` events of its objects. */
export function bullmqOn(kafka: Kafka, connection: object = {}) {
  const backend = klammBackend(kafka)
  const errors: Error[] = []
  const owned = <T extends { close(force: boolean): Promise<void> }>(object: T): T => {
    ;(object as unknown as NodeJS.EventEmitter).on('error', error => errors.push(error))
    onTestFinished(() => object.close(true))
    return object
  }
  return {
    errors,
    queue: (name: string, options: Given<QueueOptions> = {}) =>
      owned(new Queue(name, { connection, ...options }, backend)),
    worker: (name: string, run: Processor | null, options: Given<WorkerOptions> = {}) =>
      owned(new Worker(name, run, { connection, ...options }, backend)),
    flows: () => owned(new FlowProducer({ connection }, backend)),
    async events(name: string, options: Given<QueueOptions> = {}) {
      const events = owned(new QueueEvents(name, { connection, ...options }, backend))
      await events.waitUntilReady()
      return events
    },
  }
}
