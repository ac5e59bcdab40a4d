// Turns the failure of one part of a result into a value, so that the other parts can be shown.

import { KafkaError } from '@klamm/client'

/** Errors that affect the whole call instead of one part of the result, and so are rethrown. */
const fatalCodes = ['ERR_ABORTED', 'ERR_CLOSED', 'SASL_AUTHENTICATION_FAILED']

export async function orError<T>(work: Promise<T>): Promise<T | KafkaError> {
  try {
    return await work
  } catch (error) {
    if (!KafkaError.is(error) || fatalCodes.includes(error.code)) throw error
    return error
  }
}
