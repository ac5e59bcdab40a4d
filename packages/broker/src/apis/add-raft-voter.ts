// AddRaftVoter (80, KIP-853): promotes a caught-up metadata replica to voter. Rarely needed,
// because missing voters are added automatically; see `quorum/voter-manager.ts`.

import { AddRaftVoter } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { handleVoterChange } from './voter-change.ts'

type Needs = Pick<BrokerServices, 'clock' | 'clusterId' | 'changeVoters'>

export const addRaftVoter = handler({
  schema: AddRaftVoter,
  versions: [0, 1],
  runsOn: 'controller',
  isIdempotent: false,
  handle(needs: Needs, { signal }, request) {
    const { clusterId, voterId: nodeId, voterDirectoryId: directoryId, timeoutMs } = request
    const change = { kind: 'addVoter', voter: { nodeId, directoryId } } as const
    return handleVoterChange(needs, change, { clusterId, timeoutMs, signal })
  },
})
