// What the service and the workers agree on: which topics there are, and what is in them.

import type { Kafka } from 'klamm'
import { z } from 'zod'

/** A background task: to post `body` to `url`. */
export const Webhook = z.object({
  id: z.uuid(),
  url: z.url({ protocol: /^https?$/ }),
  body: z.json(),
  /** Attempts that have failed so far. */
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

/** Waits after each failure; then it has failed for good. Short, so that you can watch it. */
export const retryDelaysMs = [500, 2_000, 5_000]

export const topics = {
  /** What is to be posted now. */
  due: 'webhooks.due',
  /** What has failed and waits: in partition 0 after the first failure, and so on. */
  retries: 'webhooks.retries',
  /** What has failed for good, to be looked at and perhaps put back. */
  failed: 'webhooks.failed',
  /** What became of each, by id; the last one counts. */
  statuses: 'webhooks.statuses',
}

export async function createTopics(kafka: Kafka): Promise<void> {
  await using admin = kafka.admin()
  await admin.createTopics({
    ifNotExists: true,
    topics: [
      // As many webhooks as there are partitions can be posted at the same time.
      { topic: topics.due, numPartitions: 12 },
      // All that wait in one partition wait equally long, so the first is always the next one due.
      { topic: topics.retries, numPartitions: retryDelaysMs.length },
      { topic: topics.failed, numPartitions: 1 },
      // Whoever has not asked within a day will not.
      { topic: topics.statuses, numPartitions: 1, configs: { 'retention.ms': 86_400_000 } },
    ],
  })
}
