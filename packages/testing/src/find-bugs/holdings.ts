// The sessions, transactions and locks of one process of the service, and how to end them at once.

import { once } from 'node:events'
import { connect } from 'node:net'
import { helperClientId } from '@klamm/cluster/internal/faults/fault'
import { AlterJobs, encodeRequest } from '@klamm/protocol'
import type { TestCluster } from '../test-cluster/test-cluster.ts'

export type Stage = 'connected' | 'joined' | 'fetching' | 'claiming'

interface BullmqLock {
  /** Of the queue's leader. */
  readonly port: number
  readonly topic: string
  readonly id: string
  readonly token: string
}

/** Longer than any lock. Workers that are alive are asked to renew theirs. */
const skippedLockMs = 24 * 3_600_000

export class Holdings {
  /** How far the process has come since its start. */
  readonly stages = new Set<Stage>()
  /** The group of each member id. */
  readonly members = new Map<string, string>()
  readonly transactionalIds = new Set<string>()
  /** The offsets of its last successful commit in each group. */
  readonly committed = new Map<string, string>()
  /** The topics whose end it looked up between joining a group and fetching, and did not commit. */
  readonly startsAtEnd = new Set<string>()
  /** The topics of which it has got records. A later commit is not that of its start. */
  readonly readTopics = new Set<string>()
  /** By token. */
  readonly locks = new Map<string, BullmqLock>()

  /** Does what the brokers would do after their timeouts. */
  async expire(cluster: TestCluster): Promise<void> {
    await using admin = cluster.client({ clientId: helperClientId }).admin()
    // Each of these fails if it has ended already.
    await Promise.allSettled([
      ...[...this.transactionalIds].map(id => admin.fenceProducers([id])),
      ...[...this.members].map(([memberId, groupId]) =>
        cluster.faults.expireMember({ groupId, memberId }),
      ),
      ...[...this.locks.values()].map(release),
    ])
    for (const each of [this.transactionalIds, this.members, this.locks]) each.clear()
    if (!this.stages.has('claiming')) return
    for (const broker of cluster.inlineTime()?.brokers ?? []) broker.timeSkipped(skippedLockMs, 0)
  }
}

/** BullMQ's workers look for stalled jobs by their own clock, so the job is given back for them. */
async function release({ port, topic, id, token }: BullmqLock): Promise<void> {
  const operations = [{ op: 'bullmq', command: { do: 'release', id, token } }]
  const body = Buffer.from(JSON.stringify({ operations }))
  const request = { topic, partitionIndex: 0, body, data: [] }
  const socket = connect(port, '127.0.0.1')
  socket.write(Buffer.concat(encodeRequest(AlterJobs, 0, 0, helperClientId, request)))
  await once(
    socket.on('data', () => socket.destroy()),
    'close',
  )
}
