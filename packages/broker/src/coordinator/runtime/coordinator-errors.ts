// Maps errors from the coordinator's log to errors for the coordinator's clients. Those clients
// handle coordinator errors such as NOT_COORDINATOR, but not partition errors.

import { type ErrorName, KafkaError } from '@klamm/protocol'

/**
 * Translates an error from reading or writing the coordinator's partition into an error that a
 * client expects from a coordinator. Returns any other error unchanged.
 */
export function coordinatorError(error: ErrorName): ErrorName {
  switch (error) {
    // After these errors, the client sends FindCoordinator and retries on the broker that is
    // returned.
    case 'UNKNOWN_TOPIC_OR_PARTITION':
    case 'NOT_ENOUGH_REPLICAS':
    case 'NOT_ENOUGH_REPLICAS_AFTER_APPEND':
    case 'REQUEST_TIMED_OUT':
      return 'COORDINATOR_NOT_AVAILABLE'
    case 'NOT_LEADER_OR_FOLLOWER':
    case 'FENCED_LEADER_EPOCH':
    case 'KAFKA_STORAGE_ERROR':
      return 'NOT_COORDINATOR'
    case 'MESSAGE_TOO_LARGE':
    case 'RECORD_LIST_TOO_LARGE':
      return 'UNKNOWN_SERVER_ERROR'
    default:
      return error
  }
}

/**
 * Maps a coordinator error to a partition error, because the sender of WriteTxnMarkers expects
 * partition errors.
 */
export function markerError(error: ErrorName): ErrorName {
  switch (error) {
    case 'NOT_COORDINATOR':
    case 'COORDINATOR_LOAD_IN_PROGRESS':
      return 'NOT_LEADER_OR_FOLLOWER'
    case 'COORDINATOR_NOT_AVAILABLE':
      return 'REQUEST_TIMED_OUT'
    default:
      return error
  }
}

export function notCoordinator(): KafkaError {
  return new KafkaError('NOT_COORDINATOR', 'this broker is not the coordinator for the given id')
}

export function loadInProgress(): KafkaError {
  return new KafkaError(
    'COORDINATOR_LOAD_IN_PROGRESS',
    'the coordinator is still loading its state',
  )
}
