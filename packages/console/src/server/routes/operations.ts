// The metadata quorum, partition reassignments and open transactions.

import {
  type BrokerLogDirs,
  KafkaError,
  type OngoingReassignment,
  type QuorumDescription,
  type TransactionOverview,
} from '@klamm/client'
import { keyOf } from '@klamm/inspect/state/groups'
import { orError } from '@klamm/inspect/state/or-error'
import { abortOpenTransaction } from '@klamm/inspect/state/transactions'
import { Hono } from 'hono'
import { z } from 'zod'
import type {
  OpenTransaction,
  Quorum,
  QuorumReplica,
  Reassignment,
  Recovery,
  RecoveryRequest,
} from '../../api/operations.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { bodyOf, int32, queryOf } from '../input.ts'
import { optionalTimeoutMs } from '../limits.ts'
import { pageOf, partitionKey } from '../paging.ts'

const openStates = ['Ongoing', 'PrepareCommit', 'PrepareAbort']

/**
 * Transactions are sorted by start time only if there are at most this many. Getting the start
 * times requires describing every transaction. A longer list is sorted by transactional id.
 */
const maxSortedTransactions = 2_000
const maxShownPartitions = 20

/** A plan waits for an election to fail, and for brokers that do not respond. */
const recoveryPlanMs = 20_000

const partitionBody = z.strictObject({
  topic: z.string().min(1).max(249),
  partition: int32(0),
})
const recoveryBody: z.ZodType<RecoveryRequest> = z.strictObject({
  confirm: z.string().min(1).max(100),
})
const abortBody = z.strictObject({ transactionalId: z.string().min(1).max(32_767) })

export const operationRoutes = new Hono<ConsoleEnv>()
  .get('/operations/quorum', async c => {
    const { admin, call } = c.var.context
    return c.json(quorumOf(await admin.describeQuorum(call)))
  })
  .get('/operations/recovery', async c => {
    const { admin, call } = c.var.context
    const plan: Recovery = await admin.describeRecovery({ ...call, timeoutMs: recoveryPlanMs })
    return c.json(plan)
  })
  .post('/operations/recovery', async c => {
    const { admin, call } = c.var.context
    const { confirm } = await bodyOf(c, recoveryBody)
    return c.json(await admin.recoverQuorum({ confirm, signal: call.signal }))
  })
  .get('/operations/reassignments', async c => {
    const { admin, call } = c.var.context
    const page = pageOf(c, await admin.listPartitionReassignments(undefined, call), {
      search: each => each.topic,
      sort: { topic: partitionKey },
    })
    return c.json({ ...page, items: await withProgress(c.var.context, page.items) })
  })
  .post('/operations/reassignments/cancel', async c => {
    const { admin, call } = c.var.context
    await admin.alterPartitionReassignments(
      [{ ...(await bodyOf(c, partitionBody)), replicas: null }],
      call,
    )
    return c.json({})
  })
  .get('/operations/transactions', async c => {
    const { context } = c.var
    const wanted = queryOf(c, z.object({ search: z.string().default('') })).search.toLowerCase()
    const open = await context.admin.listTransactions({ ...context.call, states: openStates })
    const matching = open.filter(each => each.transactionalId.toLowerCase().includes(wanted))
    const id = (each: Pick<OpenTransaction, 'transactionalId'>): string => each.transactionalId
    if (matching.length > maxSortedTransactions) {
      const page = pageOf<TransactionOverview>(c, matching, {
        search: id,
        sort: { startedAt: id, transactionalId: id },
      })
      return c.json({ ...page, items: await describe(context, page.items) })
    }
    const startedAt = (each: OpenTransaction): number => each.startedAt ?? Number.MAX_SAFE_INTEGER
    const all = await describe(context, matching)
    return c.json(pageOf(c, all, { search: id, sort: { startedAt, transactionalId: id } }))
  })
  .post('/operations/transactions/abort', async c => {
    const { admin, call } = c.var.context
    const { transactionalId } = await bodyOf(c, abortBody)
    return c.json(await abortOpenTransaction(admin, transactionalId, call))
  })

function quorumOf({
  leaderId,
  leaderEpoch,
  highWatermark,
  voters,
  observers,
}: QuorumDescription): Quorum {
  const leaderEnd =
    voters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? highWatermark
  const rows = (replicas: typeof voters, role: 'voter' | 'observer'): QuorumReplica[] =>
    replicas
      .toSorted((a, b) => a.replicaId - b.replicaId)
      .map(({ replicaId, replicaDirectoryId, logEndOffset, lastFetchTimestamp }) => ({
        brokerId: replicaId,
        role: role === 'voter' && replicaId === leaderId ? 'leader' : role,
        directoryId: replicaDirectoryId,
        logEndOffset: logEndOffset < 0 ? null : `${logEndOffset}`,
        lag: logEndOffset < 0 ? null : Math.max(0, leaderEnd - logEndOffset),
        lastFetchAt: lastFetchTimestamp < 0 ? null : lastFetchTimestamp,
      }))
  const replicas = [...rows(voters, 'voter'), ...rows(observers, 'observer')]
  return { leaderId, leaderEpoch, highWatermark: `${highWatermark}`, replicas }
}

/**
 * Adds each reassignment's progress: the size of the replicas being added, compared with the size
 * of the largest existing replica.
 */
async function withProgress(
  { admin, call }: RequestContext,
  partitions: readonly OngoingReassignment[],
): Promise<Reassignment[]> {
  if (partitions.length === 0) return []
  const options = { ...call, timeoutMs: optionalTimeoutMs, failures: 'return' } as const
  const results = await orError(admin.describeLogDirs({ partitions }, options))
  const sizes = new Map(
    (KafkaError.is(results) ? [] : results).map(({ key, value }) => [key, value && sizesOf(value)]),
  )
  return partitions.map(
    ({ topic, partition, replicas, addingReplicas: adding, removingReplicas }) => {
      const key = keyOf({ topic, partition })
      const existing = replicas.flatMap(id =>
        adding.includes(id) ? [] : (sizes.get(id)?.get(key) ?? []),
      )
      const size = Math.max(0, ...existing)
      const isKnown = existing.length > 0 && adding.every(id => sizes.get(id) !== undefined)
      const copied = adding.reduce(
        (sum, id) => sum + Math.min(size, sizes.get(id)?.get(key) ?? 0),
        0,
      )
      return {
        topic,
        partition,
        replicas,
        adding,
        removing: removingReplicas,
        copiedBytes: isKnown ? copied : null,
        totalBytes: existing.length > 0 ? size * adding.length : null,
      }
    },
  )
}

function sizesOf({ logDirs }: BrokerLogDirs): Map<string, number> {
  return new Map(
    logDirs.flatMap(({ replicas }) => replicas.map(each => [keyOf(each), each.sizeBytes] as const)),
  )
}

async function describe(
  { admin, call }: RequestContext,
  listed: readonly TransactionOverview[],
): Promise<OpenTransaction[]> {
  const ids = listed.map(({ transactionalId }) => transactionalId)
  const results = await admin.describeTransactions(ids, { ...call, failures: 'return' })
  return listed.flatMap((overview, i) => {
    const found = results[i]?.value
    const { transactionalId, producerId, state, coordinatorId } = found ?? overview
    // The transaction may have ended since it was listed.
    if (!openStates.includes(state)) return []
    const { startTimeMs = -1, timeoutMs = null, partitions = [] } = found ?? {}
    return {
      transactionalId,
      producerId: `${producerId}`,
      state,
      coordinatorId,
      startedAt: startTimeMs < 0 ? null : startTimeMs,
      timeoutMs,
      partitionCount: partitions.length,
      partitions: partitions.slice(0, maxShownPartitions).map(keyOf),
    }
  })
}
