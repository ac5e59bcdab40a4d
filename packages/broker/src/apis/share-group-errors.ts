// The errors that all requests to the coordinator of a share group have in common.

import { KafkaError } from '@klamm/protocol'
import type { Failure } from '../coordinator/group/core/consumer/types.ts'
import { storeRoleOf } from '../metadata/store-topics.ts'
import type { BrokerServices } from './services.ts'

/** Returns why this broker cannot serve share groups now, or undefined if it can. */
export function shareGroupsFailure({
  hasCaughtUp,
}: Pick<BrokerServices, 'hasCaughtUp'>): Failure | undefined {
  // With stale metadata, topics would seem deleted.
  if (!hasCaughtUp()) return { error: 'NOT_COORDINATOR', message: 'This broker is still starting.' }
  return undefined
}

export function groupIdFailure(groupId: string): Failure | undefined {
  if (groupId.trim() !== '') return undefined
  return { error: 'INVALID_GROUP_ID', message: 'The group id must not be empty.' }
}

/** Converts a KafkaError to a `Failure`, and rethrows any other error. */
export function failureOf(error: unknown): Failure {
  if (error instanceof KafkaError) return { error: error.errorName, message: error.message }
  throw error
}

/** A job store has no offsets that could be changed. */
export function storeFailure(
  { metadata }: Pick<BrokerServices, 'metadata'>,
  groupId: string,
  topic: string,
): Failure | undefined {
  if (storeRoleOf(metadata.image, groupId, topic) === undefined) return undefined
  const message = `The queue ${groupId} is a job store; retry or remove its jobs instead.`
  return { error: 'INVALID_REQUEST', message }
}
