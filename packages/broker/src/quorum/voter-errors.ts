// Maps rejected voter changes to Kafka errors.

import { type ErrorName, KafkaError } from '@klamm/protocol'
import type { ConfigRefusal, ProposeRefusal } from '@klamm/raft'

const errors: Readonly<Record<ConfigRefusal | ProposeRefusal, readonly [ErrorName, string]>> = {
  notLeader: ['NOT_CONTROLLER', 'this broker is not the quorum leader'],
  unreadable: ['NOT_CONTROLLER', 'the Raft state of this broker is unreadable'],
  transferring: ['NOT_CONTROLLER', 'a quorum leadership transfer is in progress'],
  busy: ['REQUEST_TIMED_OUT', 'too many uncommitted metadata entries'],
  tooLarge: ['INVALID_REQUEST', 'there are too many voters'],
  notReady: ['REQUEST_TIMED_OUT', 'the quorum leader was just elected and is not ready'],
  changePending: ['REQUEST_TIMED_OUT', 'another voter change is in progress'],
  alreadyVoter: ['DUPLICATE_VOTER', 'the replica is already a voter'],
  nodeHasVoter: [
    'DUPLICATE_VOTER',
    'the broker is already a voter with a different directory id; remove that voter first',
  ],
  notVoter: ['VOTER_NOT_FOUND', 'the replica is not a voter'],
  notCaughtUp: ['INVALID_REQUEST', 'the replica must catch up with the leader to become a voter'],
  lastVoter: ['INVALID_REQUEST', 'cannot remove the last voter'],
}

export function voterError(reason: ConfigRefusal | ProposeRefusal): KafkaError {
  const [name, message] = errors[reason]
  return new KafkaError(name, message)
}
