// RemoveRaftVoter (81, KIP-853): removes a broker from the voters of the Raft quorum. It is meant
// for a broker that is being decommissioned. If the broker keeps running, the cluster may
// automatically make it a voter again.

import { RemoveRaftVoter } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { handleVoterChange } from './voter-change.ts'

type Needs = Pick<BrokerServices, 'clock' | 'clusterId' | 'changeVoters'>

/**
 * The timeout for removing the voter, in ms. It is a constant because the request has no timeout
 * field.
 */
const timeoutMs = 30_000

export const removeRaftVoter = handler({
  schema: RemoveRaftVoter,
  versions: [0, 0],
  runsOn: 'controller',
  isIdempotent: false,
  handle(needs: Needs, { signal }, request) {
    const { clusterId, voterId: nodeId, voterDirectoryId: directoryId } = request
    const change = { kind: 'removeVoter', voter: { nodeId, directoryId } } as const
    return handleVoterChange(needs, change, { clusterId, timeoutMs, signal })
  },
})
