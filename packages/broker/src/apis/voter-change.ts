// Shared by AddRaftVoter and RemoveRaftVoter: runs the change with a timeout and builds the
// response.

import { Deadline, TimeoutError } from '@klamm/base/env'
import { errorCodes, KafkaError } from '@klamm/protocol'
import type { ConfigChange } from '@klamm/raft'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'clock' | 'clusterId' | 'changeVoters'>

export async function handleVoterChange(
  { clock, clusterId, changeVoters }: Needs,
  change: ConfigChange,
  asked: {
    /** The cluster id that the client expects; null if not specified. */
    readonly clusterId: string | null
    readonly timeoutMs: number
    readonly signal: AbortSignal
  },
) {
  if (asked.clusterId !== null && asked.clusterId !== clusterId) {
    return responseWith('INCONSISTENT_CLUSTER_ID', `cluster id must be ${clusterId}`)
  }
  using deadline = new Deadline(clock, asked.timeoutMs, 'changing the voters', asked.signal)
  try {
    await changeVoters(change, deadline.signal)
    return responseWith('NONE', null)
  } catch (error) {
    if (error instanceof TimeoutError) return responseWith('REQUEST_TIMED_OUT', error.message)
    // Rethrow NOT_CONTROLLER so that the request goes to the current quorum leader.
    if (!(error instanceof KafkaError) || error.errorName === 'NOT_CONTROLLER') throw error
    return responseWith(error.errorName, error.message)
  }
}

function responseWith(error: keyof typeof errorCodes, errorMessage: string | null) {
  return { throttleTimeMs: 0, errorCode: errorCodes[error], errorMessage }
}
