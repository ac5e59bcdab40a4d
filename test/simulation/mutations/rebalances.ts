// Bugs in a consumer's rebalance hooks and batches, and in its commits during a join.

import { StartCommits } from '../../../packages/client/src/consumer/commit/start-commits.ts'
import { Delivery } from '../../../packages/client/src/consumer/delivery/delivery.ts'
import { HandlerFailures } from '../../../packages/client/src/consumer/delivery/handler-failures.ts'
import { RunLoop } from '../../../packages/client/src/consumer/delivery/run-loop.ts'
import { FetchPartition } from '../../../packages/client/src/consumer/fetch/core/fetch-partition.ts'
import { NewPartitions } from '../../../packages/client/src/consumer/fetch/new-partitions.ts'
import { ClassicMembership } from '../../../packages/client/src/consumer/group/classic/core/classic-membership.ts'
import { HookRunner } from '../../../packages/client/src/consumer/hook-runner.ts'
import { runNoSkips, type Way } from '../rebalances/no-skips.ts'
import type { PatternName } from '../rebalances/patterns.ts'
import { runPattern, runSurvivor } from '../rebalances/simulation.ts'
import { getter, type Mutation, method, violationOf } from './mutation.ts'

const huntIn = (name: PatternName) => (seed: number) =>
  runPattern(name, seed).then(() => undefined, violationOf)

const huntSkips = (way: Way) => (seed: number) =>
  runNoSkips(way, seed).then(() => undefined, violationOf)

export const rebalanceMutations: readonly Mutation[] = [
  {
    name: 'cli-delivers-before-assignment-hook',
    what: 'messages are delivered while `onPartitionsAssigned` is still choosing the offset',
    hunt: huntIn('ownOffsets'),
    apply: () =>
      method(HookRunner.prototype, 'assigned', original => {
        return function (partitions) {
          for (const { fetch } of partitions) fetch.isHeld = false
          original.call(this, partitions)
        }
      }),
  },
  {
    name: 'cli-revocation-hook-is-not-awaited',
    what: 'a partition moves while `onPartitionsRevoked` is still flushing',
    hunt: huntIn('ownBuffer'),
    apply: () =>
      method(HookRunner.prototype, 'revoke', original => {
        return async function (...args) {
          void original.apply(this, args)
          return []
        }
      }),
  },
  {
    name: 'cli-loss-is-not-reported',
    what: '`onPartitionsLost` is not called after a session has expired',
    hunt: huntIn('state'),
    apply: () => method(HookRunner.prototype, 'lost', () => () => {}),
  },
  {
    name: 'cli-partial-batch-is-not-awaited',
    what: 'a partition moves while its partial batch is being handled',
    hunt: huntIn('batchingSink'),
    apply: () =>
      method(Delivery.prototype, 'deliverLastBatch', original => {
        return async function (partition) {
          void original.call(this, partition)
        }
      }),
  },
  {
    name: 'cli-outage-ends-consumer',
    what: 'a consumer ends after five failures in any of its partitions',
    hunt: seed => runPattern('ownOffsets', seed, true).then(() => undefined, violationOf),
    apply: () =>
      method(HandlerFailures.prototype, 'handle', original => {
        const counts = new WeakMap<object, number>()
        return function (partition, messages, error) {
          counts.set(this, (counts.get(this) ?? 0) + 1)
          return counts.get(this)! > 5
            ? Promise.reject(error)
            : original.call(this, partition, messages, error)
        }
      }),
  },
  {
    name: 'cli-skips-rest-of-aborted-batch',
    what: 'a batch is committed although its handler has returned because its signal aborted',
    hunt: huntSkips('eachBatch'),
    apply: () => method(RunLoop.prototype, 'mayHaveGivenUp', () => () => false),
  },
  {
    name: 'cli-skips-after-signal-of-run',
    what: 'a batch is committed although its handler has returned at the signal of `run`',
    hunt: huntSkips('batchesWithRunSignal'),
    apply: () => method(RunLoop.prototype, 'interrupt', () => () => {}),
  },
  {
    name: 'cli-skips-recreated-topics',
    what: 'a group whose topics were all created again starts at their end',
    hunt: huntSkips('eachMessage'),
    apply: () =>
      method(NewPartitions.prototype, 'infer', original => {
        return function (topics) {
          original.call(this, topics, false)
        }
      }),
  },
  {
    name: 'cli-skips-retained-messages',
    what: 'a consumer jumps to the end when retention has deleted its next message',
    hunt: huntSkips('eachMessage'),
    apply: () =>
      method(FetchPartition.prototype, 'reset', original => {
        return function (timestamp, invalidOffset = -1) {
          original.call(this, invalidOffset < 0 ? timestamp : -1)
        }
      }),
  },
  {
    name: 'cli-skips-without-start-commit',
    what: 'a new group that commits manually starts at the end again if it stops early',
    hunt: huntSkips('manualCommits'),
    apply: () => method(StartCommits.prototype, 'add', () => () => {}),
  },
  {
    name: 'cli-skips-what-appeared-in-absence',
    what: 'a topic or partition that appears while no member runs starts at its end',
    hunt: huntSkips('messages'),
    apply: () => method(NewPartitions.prototype, 'infer', () => () => {}),
  },
  {
    name: 'cli-commits-wait-for-join',
    what: 'commits wait for a join, so a dead peer stops a healthy member',
    hunt: seed => runSurvivor(seed).then(() => undefined, violationOf),
    apply: () => getter(ClassicMembership.prototype, 'rejoiningIdentity', () => () => undefined),
  },
]
