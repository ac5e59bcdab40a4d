// A worker, which posts webhooks. Start any number on any machine: they share the work, and take
// over the unfinished webhooks of one that crashes.

import { setTimeout as sleep } from 'node:timers/promises'
import { json, Kafka, string } from 'klamm'
import { stopSignal } from './stop-signal.ts'
import { createTopics, retryDelaysMs, type Status, topics, Webhook } from './webhooks.ts'

const signal = stopSignal()
const { KAFKA_BROKERS = '127.0.0.1:9092', WORKER_NAME } = process.env
const kafka = new Kafka({ clientId: 'webhook-worker', brokers: KAFKA_BROKERS, logger: 'warn' })
await createTopics(kafka)
await using producer = kafka.producer({ key: string(), value: json() })

const options = {
  // Also process the webhooks that were accepted before the first worker started.
  fromBeginning: true,
  // Static membership: a worker that restarts under the same name resumes without a rebalance.
  groupInstanceId: WORKER_NAME,
  value: json(Webhook),
  onRecordError: 'deadLetter',
  deadLetterTopic: topics.failed,
} as const
await using due = kafka.consumer({ ...options, groupId: 'webhooks', topics: [topics.due] })
await using retries = kafka.consumer({
  ...options,
  groupId: 'webhook-retries',
  topics: [topics.retries],
})

// A webhook is committed only after its handler returns. If this process is killed earlier, another
// worker gets it: delivery is at least once.
await Promise.all([
  due.run({
    signal,
    concurrency: 12,
    eachMessage: ({ value: webhook }) => webhook && deliver(webhook),
  }),
  retries.run({
    signal,
    concurrency: retryDelaysMs.length,
    eachMessage: async ({ value: webhook, partition, timestamp }, { signal: revoked }) => {
      if (webhook === null) return
      const dueAt = timestamp + (retryDelaysMs[partition] ?? 0)
      // The partition's next owner waits for the remaining time.
      await sleep(Math.max(0, dueAt - Date.now()), undefined, { signal: revoked })
      await send(topics.due, webhook)
    },
  }),
])

async function deliver(webhook: Webhook): Promise<void> {
  const { id, failures } = webhook
  const attempts = failures + 1
  const failure = await post(webhook)
  if (failure === undefined) {
    await send(topics.statuses, { id, state: 'delivered', attempts })
    return
  }
  const { reason, isFinal } = failure
  const mayRetry = !isFinal && failures < retryDelaysMs.length
  const state = mayRetry ? 'retrying' : 'failed'
  // Write the status first, so that the result of the next attempt comes after it.
  await send(topics.statuses, { id, state, attempts, reason })
  const failed = { ...webhook, failures: attempts }
  if (mayRetry) await send(topics.retries, failed, failures)
  else await send(topics.failed, failed)
}

interface Failure {
  readonly reason: string
  /** A retry would fail too. */
  readonly isFinal: boolean
}

/** Makes one attempt; resolves with undefined on success. */
async function post({ id, url, body }: Webhook): Promise<Failure | undefined> {
  try {
    const response = await fetch(url, {
      method: 'POST',
      // The id lets the receiver detect duplicates.
      headers: { 'content-type': 'application/json', 'webhook-id': id },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(10_000),
    })
    await response.body?.cancel()
    const { ok, status } = response
    if (ok) return undefined
    const isFinal = status >= 400 && status < 500 && status !== 408 && status !== 429
    return { reason: `the receiver answered ${status}`, isFinal }
  } catch (error) {
    const { message, cause } = error as Error
    return { reason: cause instanceof Error ? cause.message : message, isFinal: false }
  }
}

async function send(topic: string, value: Webhook | Status, partition?: number): Promise<void> {
  await producer.send({ topic, messages: [{ key: value.id, value, partition }] })
}
