// Sends the requests of `rules/id-checks.ts`: one to each other partition for a batch of jobs.

import { untilAborted } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol'
import type { JobOperation } from '@klamm/protocol/jobs'
import { endIdCheck, startIdCheck } from '../rules/id-checks.ts'
import type { Outgoing } from '../state/outbox.ts'
import type { StoreLeader } from './store-leader.ts'

type Alter = (
  partition: number,
  operation: JobOperation,
) => Promise<unknown[] | ErrorName | 'missing'>

/** Any error has the caller back off, which lets one of two partitions with the same id win. */
export async function contestIds(
  leader: StoreLeader,
  messages: readonly Outgoing[],
  alter: Alter,
  signal: AbortSignal,
): Promise<ErrorName> {
  const change: StoreLeader['change'] = work => {
    const error = leader.writeError()
    if (error !== undefined) throw error
    return leader.change(work)
  }
  const check = change(store => startIdCheck(store, messages))
  await untilAborted(leader.committed(), signal)
  const { partitions } = check
  const ids = [...check.intents.keys()]
  const [reserved, used] = [new Map<string, number>(), new Set<string>()]
  const contest = async (_: unknown, partition: number): Promise<ErrorName> => {
    if (ids.length === 0 || partition === leader.partition.partitionIndex) return 'NONE'
    const results = await alter(partition, { op: 'contest', ids, partitions })
    if (results === 'missing') return 'UNKNOWN_TOPIC_OR_PARTITION'
    if (typeof results === 'string') return results
    const [found] = results
    if (!Array.isArray(found)) return 'INVALID_PARTITIONS'
    for (const [i, id] of ids.entries()) if (found[i] === null) used.add(id)
    for (const [i, id] of ids.entries()) if (found[i] === true) reserved.set(id, partition)
    return 'NONE'
  }
  const errors = await Promise.all(Array.from({ length: partitions }, contest))
  const error = errors.find(each => each !== 'NONE')
  if (error !== undefined) return error
  return change(store => endIdCheck(store, check, reserved, used)) > 0
    ? 'NONE'
    : 'INVALID_RECORD_STATE'
}
