// The queue and the job type that the service and the workers share.

import { defineQueue, Kafka } from 'klamm'
import { z } from 'zod'

/** A background task: POST `body` to `url`. */
export const Webhook = z.object({ url: z.url({ protocol: /^https?$/ }), body: z.json() })

const { KAFKA_BROKERS: brokers = '127.0.0.1:9092' } = process.env

export const webhooks = defineQueue('webhooks', {
  client: new Kafka({ brokers }),
  attempts: 4,
  // Short, so that you can watch it: about 0.5, 1 and 2 seconds.
  backoff: { type: 'exponential', delay: 500 },
  jobs: { post: { data: Webhook, result: z.object({ attempts: z.number() }) } },
})
