// The errors that all requests to the coordinator of a share group have in common.

import { KafkaError } from '@klamm/protocol'
import type { Failure } from '../coordinator/group/core/consumer/types.ts'
import { shareGroupsEnabled } from '../metadata/index.ts'
import { storeRoleOf } from '../metadata/store-topics.ts'
import type { BrokerServices } from './services.ts'

export const shareGroupsDisabledMessage =
  'Share groups need the feature share.version 1. Run `klamm cluster upgrade` once all brokers ' +
  'run this release.'

/** Returns why this broker cannot serve share groups now, or undefined if it can. */
export function shareGroupsFailure({
  metadata,
  hasCaughtUp,
}: Pick<BrokerServices, 'metadata' | 'hasCaughtUp'>): Failure | undefined {
  // With stale metadata, the feature would seem disabled and topics would seem deleted.
  if (!hasCaughtUp()) return { error: 'NOT_COORDINATOR', message: 'This broker is still starting.' }
  if (shareGroupsEnabled(metadata.image)) return undefined
  return { error: 'UNSUPPORTED_VERSION', message: shareGroupsDisabledMessage }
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
