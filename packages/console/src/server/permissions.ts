// Reads the user's permissions on the cluster resource. Metrics and fault injection bypass the
// Kafka protocol, so the console has to authorize them itself.

import { KafkaError } from '@klamm/client'
import { errorOf } from '@klamm/client/internal'
import { DescribeCluster } from '@klamm/protocol'
import type { UserContext } from './context.ts'
import { optionalTimeoutMs } from './limits.ts'

export interface Permissions {
  readonly canDescribe: boolean
  readonly canAlter: boolean
}

/** Bits in the `clusterAuthorizedOperations` field of a DescribeCluster response. */
const alterBit = 1 << 7
const describeBit = 1 << 8

const lastKnown = (): { permissions: Permissions } => ({
  permissions: { canDescribe: false, canAlter: false },
})

/**
 * Returns the user's permissions on the cluster. While no broker responds, returns the last known
 * permissions, so that a user who killed all brokers through fault injection can still restart
 * them.
 */
export function permissionsOf(user: UserContext): Promise<Permissions> {
  const known = user.state(lastKnown)
  return user.cached('permissions', 2_000, async () => {
    const body = {
      includeClusterAuthorizedOperations: true,
      endpointType: 1,
      includeFencedBrokers: false,
      klammIncludeAutopilot: false,
    }
    try {
      const options = { timeoutMs: optionalTimeoutMs }
      const response = await user.core.brokers.request('any', DescribeCluster, body, options)
      const error = errorOf(response.errorCode, response.errorMessage, 'describing the cluster')
      if (error !== undefined) throw error
      const bits = response.clusterAuthorizedOperations
      known.permissions = {
        canDescribe: (bits & describeBit) !== 0,
        canAlter: (bits & alterBit) !== 0,
      }
    } catch (error) {
      if (!KafkaError.is(error) || !(error.retriable || error.code === 'ERR_UNSUPPORTED_VERSION')) {
        throw error
      }
    }
    return known.permissions
  })
}
