// Routes requests to group and transaction coordinators, and rediscovers those that have moved.

import type { ApiSchema, RequestOf, ResponseOf } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import type { CoordinatorType } from '../metadata/coordinators.ts'
import { isItemError, requestEach } from './results.ts'
import type { Deadline } from './retry-loop.ts'

/** Sends each coordinator one request for its groups or transactional ids. */
export async function requestCoordinators<T>(
  core: ClientCore,
  keys: readonly string[],
  deadline: Deadline,
  ask: (brokerId: number, share: readonly string[]) => Promise<ReadonlyMap<string, T | KafkaError>>,
  type: CoordinatorType = 'group',
): Promise<Map<string, T | KafkaError>> {
  const failed = new Map<string, KafkaError>()
  const coordinators = new Map<string, number>()
  const find = async (key: string): Promise<void> => {
    try {
      coordinators.set(key, await core.coordinators.find(type, key, deadline.limits()))
    } catch (error) {
      if (!isItemError(error)) throw error
      failed.set(key, error)
    }
  }
  await Promise.all(keys.map(find))
  const shares = Map.groupBy(coordinators.keys(), key => coordinators.get(key) ?? -1)
  const forget = (share: readonly string[]): void => {
    for (const key of share) core.coordinators.forget(type, key)
  }
  const results = await requestEach(shares, ask, forget)
  for (const [key, result] of results) {
    if (KafkaError.is(result) && isMoved(result)) core.coordinators.forget(type, key)
  }
  for (const [key, error] of failed) results.set(key, error)
  return results
}

/** Sends a request to one group's coordinator. `errorOf` extracts the group-level error. */
export async function requestCoordinator<S extends ApiSchema>(
  core: ClientCore,
  groupId: string,
  deadline: Deadline,
  request: {
    readonly schema: S
    readonly body: RequestOf<S>
    readonly maxVersion?: number
    readonly errorOf: (response: ResponseOf<S>) => KafkaError | undefined
  },
): Promise<ResponseOf<S>> {
  const { schema, body, maxVersion, errorOf } = request
  const brokerId = await core.coordinators.find('group', groupId, deadline.limits())
  try {
    const sent = { ...deadline.limits(), maxVersion }
    const response = await core.brokers.request(brokerId, schema, body, sent)
    const error = errorOf(response)
    if (error !== undefined) throw error
    return response
  } catch (error) {
    const isLost = KafkaError.is(error) && (isMoved(error) || error.code.startsWith('ERR_'))
    if (isLost) core.coordinators.forget('group', groupId)
    throw error
  }
}

export function isMoved({ code }: KafkaError): boolean {
  return code === 'NOT_COORDINATOR' || code === 'COORDINATOR_NOT_AVAILABLE'
}
