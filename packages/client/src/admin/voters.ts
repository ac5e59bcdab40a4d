// Adds and removes voters of the metadata quorum (KIP-853).

import type { Uuid } from '@klamm/base'
import { AddRaftVoter, RemoveRaftVoter } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { throwIfFailed } from './results.ts'
import { type AdminCallOptions, settleOne } from './retry-loop.ts'

/** A replica of the metadata log, as reported by `describeQuorum`. */
export interface QuorumVoter {
  readonly brokerId: number
  readonly directoryId: Uuid
}

/**
 * Resolves once the replica is a voter. Klamm adds missing voters automatically; Kafka does not.
 */
export function addVoter(
  core: ClientCore,
  { brokerId, directoryId }: QuorumVoter,
  options?: AdminCallOptions,
): Promise<void> {
  const name = `adding broker ${brokerId} as a voter`
  return settleOne(core, name, options, async ({ send, remainingMs }) => {
    const body = {
      clusterId: null,
      timeoutMs: Math.floor(remainingMs()),
      voterId: brokerId,
      voterDirectoryId: directoryId,
      listeners: [],
      ackWhenCommitted: true,
    }
    throwIfFailed(await send('any', AddRaftVoter, body), name)
  })
}

/** Resolves once the replica is no longer a voter. */
export function removeVoter(
  core: ClientCore,
  { brokerId, directoryId }: QuorumVoter,
  options?: AdminCallOptions,
): Promise<void> {
  const name = `removing broker ${brokerId} as a voter`
  return settleOne(core, name, options, async ({ send }) => {
    const body = { clusterId: null, voterId: brokerId, voterDirectoryId: directoryId }
    throwIfFailed(await send('any', RemoveRaftVoter, body), name)
  })
}
