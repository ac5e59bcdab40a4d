// Bugs of job stores. The job store simulation looks for them, and a seed counts only if the
// checker of the given invariant fails.

import type { JobOperation, JobStep } from '@klamm/protocol/jobs'
import { otherTopics } from '../../../packages/broker/src/jobs/forwarding/core/other-topics.ts'
import { klammQueue } from '../../../packages/broker/src/jobs/rules/klamm-queue.ts'
import { ClaimRequests } from '../../../packages/broker/src/jobs/serving/claim-requests.ts'
import { Reclaimer } from '../../../packages/broker/src/jobs/serving/reclaimer.ts'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import type { Store } from '../../../packages/broker/src/jobs/state/store.ts'
import { Workers } from '../../../packages/broker/src/jobs/state/workers.ts'
import { digits, quoted } from '../../../packages/broker/src/jobs/table/core/key-parts.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { Operations } from '../../../packages/client/src/queue/store/operations.ts'
import { migrateAfterKill } from '../jobs/migration.ts'
import { migrateUnderLoad } from '../jobs/migration-load.ts'
import { simulateNames } from '../jobs/names.ts'
import { scenarioOf } from '../jobs/scenario.ts'
import { simulateJobs } from '../jobs/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'
import { together } from './patching.ts'

export function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateJobs(scenarioOf(seed))
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `job-${name}`, what, apply, hunt }
}

function nameBug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateNames(seed)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `job-name-${name}`, what, apply, hunt }
}

/** The operations of clients are changed on their way. */
function sending(change: (operation: JobOperation) => JobOperation): () => Undo {
  return () =>
    method(Operations.prototype, 'enqueue', original => {
      return function (this: Operations, partition, operation, outcomes, index) {
        original.call(this, partition, change(operation as JobOperation), outcomes, index)
      }
    })
}

function migrationBug(
  name: string,
  what: string,
  migrate: (seed: number) => Promise<void>,
  apply: () => Undo,
): Mutation {
  const hunt = (seed: number): Promise<Error | undefined> =>
    migrate(seed).then(
      () => undefined,
      (error: unknown) => (error instanceof Violation ? error : undefined),
    )
  return { name: `job-migration-${name}`, what, apply, hunt }
}

/** The leader does not find the rows whose keys match. */
export function overlooking(pattern: RegExp): () => Undo {
  return () =>
    method(Rows.prototype, 'read', original => {
      return function <T>(this: Rows, key: string) {
        return pattern.test(key) ? undefined : (original.call(this, key) as T)
      }
    })
}

/** Calls `change` on the store before the leader's work for each request. */
export function beforeWork(change: (store: Store) => void): () => Undo {
  return () =>
    method(StoreLeader.prototype, 'change', original => {
      return function <T>(this: StoreLeader, work: (store: Store) => T) {
        change(this.store)
        return original.call(this, work) as T
      }
    })
}

/** A store sends the jobs that belong to another partition to itself. */
function keepingArrivals(): Undo {
  const owners = new WeakMap<Rows, Store>()
  return together(
    beforeWork(store => void owners.set(store.rows, store))(),
    method(Rows.prototype, 'write', original => {
      return function (key, value) {
        const own = owners.get(this)?.address
        if (own === undefined || key[0] !== kinds.outbox || !Object(value).arrival?.routedBy)
          return original.call(this, key, value)
        const prefix = kinds.outbox + quoted(own.topic) + digits(own.partition)
        return original.call(this, prefix + key.slice(prefix.length), value)
      }
    }),
  )
}

export const jobStoreMutations: readonly Mutation[] = [
  bug(
    'JOB-1',
    'reclaims-live-rows',
    'the log is deleted although some rows were not logged again',
    () =>
      method(Rows.prototype, 'relog', () => {
        return function (from, _length, to = '~') {
          for (const [key, value] of this.under('', Number.POSITIVE_INFINITY, from)) {
            if (key[0] !== kinds.scheduler && key < to) this.set(key, value)
          }
          return undefined
        }
      }),
  ),
  bug(
    'JOB-15',
    'reclaims-live-data',
    'rows are logged again without the data that they refer to',
    () =>
      method(Rows.prototype, 'relog', original => {
        return function (from, length, to) {
          if (to !== kinds.payload) return original.call(this, from, length, to)
          original.call(this, from, Number.POSITIVE_INFINITY, `${to}~`)
          return `${to}~`
        }
      }),
  ),
  bug(
    'JOB-2',
    'listed-in-two-states',
    'a job stays in the list of dead jobs when it leaves it',
    () =>
      method(Rows.prototype, 'delete', original => {
        return function (key) {
          if (key[0] !== kinds.dead) original.call(this, key)
        }
      }),
  ),
  bug('JOB-3', 'lost-claim-stays-valid', 'a worker can end a job that was cancelled', () =>
    method(Workers.prototype, 'revoke', original => {
      return function (claim, reason) {
        const worker = this.of(claim[0])
        original.call(this, claim, reason)
        if (reason !== 'cancelled') return
        this.ended(claim[0], 0)
        worker?.claims.set(...claim)
      }
    }),
  ),
  bug(
    'JOB-3',
    'lease-ends-early',
    'a worker loses its jobs although it keeps calling',
    beforeWork(({ workers }) => {
      for (const worker of workers.byId.values()) worker.expiresMs -= 1_000
    }),
  ),
  bug('JOB-4', 'sessions-are-ignored', 'a repeated request is applied again', overlooking(/^s/)),
  bug('JOB-4', 'answers-before-commit', 'a response leaves before its change is replicated', () =>
    method(StoreLeader.prototype, 'settled', () => () => Promise.resolve()),
  ),
  bug('JOB-3', 'confirms-delayed-outcome', 'an outcome that may wait is confirmed at once', () =>
    method(ClaimRequests.prototype, 'handle', original => {
      return function (request, signal) {
        const result = original.call(this, request, signal)
        if (!request.waitMs || request.outcomes.length === 0) return result
        result.catch(() => {})
        const outcomes = request.outcomes.map(() => 'completed' as const)
        return Promise.resolve({ outcomes, jobs: [], revoked: [], lockMs: 1_000 })
      }
    }),
  ),
  bug(
    'JOB-5',
    'concurrency-is-ignored',
    'a queue runs more jobs than its concurrency allows',
    beforeWork(store => {
      store.rules = { ...store.rules, concurrency: 0 }
    }),
  ),
  bug(
    'JOB-5',
    'rate-window-is-forgotten',
    'the rate limit counts only the starts of one commit',
    beforeWork(({ meta }) => meta.starts.splice(0)),
  ),
  bug(
    'JOB-5',
    'retry-is-not-reported',
    'a job does not wait for a dependency that is retried',
    () =>
      method(Rows.prototype, 'write', original => {
        return function (key, value) {
          const isRetry = key[0] === kinds.outbox && Object(value).kind === 'retried'
          return original.call(this, key, isRetry ? { ...Object(value), id: 'none' } : value)
        }
      }),
  ),
  bug('JOB-7', 'ends-share-a-number', 'the end of a step does not get the next number', () =>
    method(Rows.prototype, 'write', original => {
      return function (key, value) {
        const isWait = /^n.{8}s"(sleep|event|child)/.test(key) && (value as JobStep).order
        return original.call(this, key, isWait ? { ...(value as JobStep), order: 1 } : value)
      }
    }),
  ),
  bug('JOB-6', 'first-group-takes-all', 'the first group is served until it is empty', () =>
    method(Rows.prototype, 'under', original => {
      return function (prefix, limit, from) {
        return original.call(this, prefix, prefix === kinds.turn ? 1 : limit, from)
      }
    }),
  ),
  bug('JOB-7', 'message-arrives-twice', 'a repeated message is applied again', overlooking(/^v/)),
  bug('JOB-7', 'step-is-overwritten', 'a step that runs again replaces its saved result', () =>
    method(Rows.prototype, 'get', original => {
      return function (key) {
        return /^n.{8}s"run/.test(key) ? undefined : original.call(this, key)
      }
    }),
  ),
  bug('JOB-8', 'leases-never-end', 'the jobs of a dead worker stay active', () =>
    method(ClaimRequests.prototype, 'step', () => () => undefined),
  ),
  bug('JOB-8', 'log-is-never-deleted', 'the log grows with every job', () =>
    method(Reclaimer.prototype, 'run', () => () => undefined),
  ),
  nameBug(
    'JOB-10',
    'hold-outlives-client',
    'no client takes over the id that a dead one was adding',
    sending(each => (each.op === 'hold' && each.takesOver ? { ...each, takesOver: false } : each)),
  ),
  nameBug(
    'JOB-10',
    'intent-is-ignored',
    'a slow client adds its job after another has taken over the id',
    sending(each => (each.op === 'add' ? { ...each, intent: undefined } : each)),
  ),
  nameBug('JOB-11', 'scheduler-stays', 'a scheduler that moves is not removed where it was', () =>
    method(Rows.prototype, 'delete', original => {
      return function (key) {
        if (key[0] !== kinds.scheduler) original.call(this, key)
      }
    }),
  ),
  nameBug(
    'JOB-12',
    'cancel-is-lost',
    'a job runs that was cancelled in the outbox',
    overlooking(/^lk/),
  ),
  nameBug(
    'JOB-12',
    'signal-is-lost',
    'a signal that comes before its job is dropped',
    overlooking(/^ls/),
  ),
  nameBug(
    'JOB-12',
    'new-partition-misses-changes',
    'a kept cancellation or signal does not reach a partition that is added later',
    beforeWork(({ meta }) => {
      meta.kept = undefined
    }),
  ),
  nameBug(
    'JOB-13',
    'stale-count-is-trusted',
    'a job stays where a client with an old partition count has sent it',
    keepingArrivals,
  ),
  migrationBug(
    'revives-jobs',
    'the jobs that finished behind an unfinished one run again',
    migrateUnderLoad,
    () =>
      method(Rows.prototype, 'write', original => {
        return function (key, value) {
          return key[0] === kinds.shared ? 0 : original.call(this, key, value)
        }
      }),
  ),
  bug('JOB-23', 'change-ignores-the-count', 'a change reaches jobs that came after the count', () =>
    method(klammQueue, 'apply', () => (_store, operation) => {
      if (operation.op === 'change') Object.assign(operation.selection, { mark: undefined })
      return undefined
    }),
  ),
  migrationBug(
    'skips-the-backlog',
    'the records from before the migration do not become jobs',
    migrateUnderLoad,
    beforeWork(({ meta }) => {
      if (meta.upgrade === 'jobs')
        meta.intakeOffset = Math.max(meta.intakeOffset, meta.completeFrom)
    }),
  ),
  migrationBug(
    'repeats-dead-letters',
    'the dead letters that a killed process has imported are imported again',
    () => migrateAfterKill('importDead', 110),
    overlooking(new RegExp(`^${kinds.importedPosition}`)),
  ),
  migrationBug(
    'ends-early',
    'a migration counts as finished from its first import, so that no opening resumes it',
    () => migrateAfterKill('importDead', 110),
    () =>
      method(
        otherTopics.migration,
        'isMigrated',
        () =>
          ({ rows }) =>
            rows.first(kinds.importedPosition) !== undefined,
      ),
  ),
]
