// The topics and message types that the service and the workers share.

import type { Kafka } from 'klamm'
import { z } from 'zod'

/** A background task: POST `body` to `url`. */
export const Webhook = z.object({
  id: z.uuid(),
  url: z.url({ protocol: /^https?$/ }),
  body: z.json(),
  /** The number of failed attempts. */
  failures: z.int().default(0),
})
export type Webhook = z.output<typeof Webhook>

export const Status = z.object({
  id: z.uuid(),
  state: z.enum(['waiting', 'retrying', 'delivered', 'failed']),
  attempts: z.int(),
  /** Why the last attempt failed. */
  reason: z.string().optional(),
})
export type Status = z.output<typeof Status>

/**
 * The backoff after each failure; after the last, the webhook has failed. Short, so that you can
 * watch it.
 */
export const retryDelaysMs = [500, 2_000, 5_000]

export const topics = {
  /** Webhooks that are due now. */
  due: 'webhooks.due',
  /** Webhooks that wait for a retry: in partition 0 after the first failure, and so on. */
  retries: 'webhooks.retries',
  /** Dead letters: webhooks that failed permanently, to inspect and perhaps resend. */
  failed: 'webhooks.failed',
  /** The status of each webhook, keyed by id; the latest record counts. */
  statuses: 'webhooks.statuses',
}

export async function createTopics(kafka: Kafka): Promise<void> {
  await using admin = kafka.admin()
  await admin.createTopics({
    ifNotExists: true,
    topics: [
      // The number of partitions limits how many webhooks are posted concurrently.
      { topic: topics.due, numPartitions: 12 },
      // All webhooks in one partition have the same backoff, so the first is always due next.
      { topic: topics.retries, numPartitions: retryDelaysMs.length },
      { topic: topics.failed, numPartitions: 1 },
      // A status expires after a day.
      { topic: topics.statuses, numPartitions: 1, configs: { 'retention.ms': 86_400_000 } },
    ],
  })
}
