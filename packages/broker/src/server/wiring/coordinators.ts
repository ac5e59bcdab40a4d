// Constructs the coordinators, and the controller-backed services that coordinators and their
// clients need: creating internal topics and allocating producer ids.

import type { Clock } from '@klamm/base/env'
import { WriteTxnMarkers } from '@klamm/protocol'
import { type BrokerLayers, configuredValue, staticLayers } from '../../config/effective.ts'
import { groupConfig, internalTopicSpecs } from '../../coordinator/group/group-config.ts'
import { GroupPublisher } from '../../coordinator/group/group-publisher.ts'
import { GroupService } from '../../coordinator/group/group-service.ts'
import { ProducerIds } from '../../coordinator/producer-ids.ts'
import type { CoordinatorContext } from '../../coordinator/runtime/coordinator-runtime.ts'
import { LoadPacer } from '../../coordinator/runtime/load-pacer.ts'
import { shareStateTopicSpec } from '../../coordinator/share/share-config.ts'
import { TopicCreator } from '../../coordinator/topic-creator.ts'
import { startHangingTransactionCheck } from '../../coordinator/transaction/hanging-transactions.ts'
import {
  transactionConfig,
  transactionsTopicSpec,
} from '../../coordinator/transaction/transaction-config.ts'
import { TransactionService } from '../../coordinator/transaction/transaction-service.ts'
import { defaultReplicaLimit } from '../../metadata/image/recovered.ts'
import {
  brokerLayers,
  schemasTopic,
  shareStateTopic,
  transactionsTopic,
} from '../../metadata/index.ts'
import type { ControllerChannel } from '../../network/controller-channel.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { Partition } from '../../partition/partition.ts'
import { schemasTopicSpec } from '../../schema-registry/topic-spec.ts'
import type { WiringContext } from './context.ts'

export function coordinatorContext({
  env,
  options: { expiryClock: clock = env.clock },
  image,
  memory,
  onFailure,
}: WiringContext): CoordinatorContext {
  const pacer = new LoadPacer(env.clock)
  return { env: { ...env, clock }, image, memory, pacer, onBug: onFailure }
}

export function createGroups(
  { env, options }: WiringContext,
  shared: CoordinatorContext,
): GroupService {
  return new GroupService({
    ...shared,
    config: groupConfigOn(env.clock, staticLayers(options.config)),
    runId: options.runId,
  })
}

export function createGroupPublisher(
  { env, options }: WiringContext,
  groups: GroupService,
): GroupPublisher {
  return new GroupPublisher({
    groups,
    configOf: image =>
      groupConfigOn(env.clock, brokerLayers(image, options.brokerId, options.config)),
  })
}

export function createTransactions(
  context: WiringContext,
  shared: CoordinatorContext,
  producerIds: ProducerIds,
  send: SendToBroker,
): TransactionService {
  const { env, options } = context
  const config = transactionConfig(options.config)
  const isDefault = !options.config.has('transactional.id.expiration.ms')
  return new TransactionService({
    ...shared,
    config: isDefault ? withoutSkippedTime(config, 'idExpirationMs', env.clock) : config,
    producerIds,
    writeMarkers: (brokerId, body, signal) => send(brokerId, WriteTxnMarkers, 2, body, signal),
  })
}

function groupConfigOn(clock: Clock, layers: BrokerLayers): ReturnType<typeof groupConfig> {
  const config = groupConfig(layers)
  const isDefault = configuredValue('offsets.retention.minutes', layers) === undefined
  if (!isDefault) return config
  return withoutSkippedTime({ ...config, keepsOffsets: true }, 'offsetsRetentionMs', clock)
}

/** Makes a retention grow by the time that a test cluster skips; see `Clock.skippedMs`. */
function withoutSkippedTime<Name extends string, Config extends Record<Name, number>>(
  config: Config,
  name: Name,
  clock: Clock,
): Config {
  if (clock.skippedMs === undefined) return config
  const get = (): number => config[name] + (clock.skippedMs?.() ?? 0)
  return Object.defineProperty({ ...config }, name, { get })
}

export function startHangingCheck(
  { env, options, image, later, onFailure }: WiringContext,
  send: SendToBroker,
): AsyncDisposable {
  const { brokerId, config } = options
  const { maxTimeoutMs } = transactionConfig(config)
  const common = { clock: env.clock, log: env.log, image, send, onFailure }
  return startHangingTransactionCheck({
    ...common,
    brokerId,
    maxTimeoutMs,
    partitions: later.partitions,
  })
}

type LeadershipListener = (partition: Partition, leads: boolean) => void

export function leadershipListener(
  runtimes: readonly { leadershipChanged: LeadershipListener }[],
): LeadershipListener {
  return (partition, leads) => {
    for (const runtime of runtimes) runtime.leadershipChanged(partition, leads)
  }
}

export function createTopicCreator(
  { env, options, image, onFailure }: WiringContext,
  controller: ControllerChannel,
): TopicCreator {
  return new TopicCreator({
    clock: env.clock,
    log: env.log,
    controller,
    // Count the configured voters as well as the registered brokers. Otherwise, if a client
    // connects before the second broker registers, the internal topic would be created with a
    // single replica.
    clusterSize: () =>
      Math.min(
        Math.max(options.voters.length, image().cluster.brokers.size),
        defaultReplicaLimit(image()),
      ),
    specs: new Map([
      ...internalTopicSpecs(options.config),
      [transactionsTopic, transactionsTopicSpec(options.config)],
      [shareStateTopic, shareStateTopicSpec(options.config)],
      ...(options.schemaRegistry
        ? [[schemasTopic, schemasTopicSpec(options.config)] as const]
        : []),
    ]),
    onFailure,
  })
}

export function createProducerIds(
  { env, options, brokerEpoch }: WiringContext,
  controller: ControllerChannel,
): ProducerIds {
  return new ProducerIds({ brokerId: options.brokerId, brokerEpoch, clock: env.clock, controller })
}
