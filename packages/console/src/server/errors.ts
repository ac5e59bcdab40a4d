// Lets a page be shown without data that the cluster refuses or cannot give.

import { KafkaError } from '@klamm/client'

/**
 * A `catch` handler for optional data. Turns a KafkaError into undefined, so that the page is shown
 * without that data. Rethrows other errors, and the Kafka errors listed in `endsRequest`.
 */
export function ignoreKafkaError(error: unknown): undefined {
  const isEnded = KafkaError.is(error) && endsRequest.includes(error.code)
  if (!KafkaError.is(error) || isEnded) throw error
  return undefined
}

const endsRequest = ['SASL_AUTHENTICATION_FAILED', 'ERR_CLOSED', 'ERR_ABORTED']
