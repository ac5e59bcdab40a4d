// Derives the settings of the transaction coordinator and of the __transaction_state topic from the
// broker configs.

import { staticLayers } from '../../config/effective.ts'
import { numbersOf } from '../../config/topic-config.ts'
import type { TopicSpec } from '../topic-creator.ts'
import type { TransactionConfig } from './core/types.ts'

export function transactionConfig(config: ReadonlyMap<string, string>): TransactionConfig {
  const number = numbersOf(staticLayers(config))
  return {
    maxTimeoutMs: number('transaction.max.timeout.ms'),
    idExpirationMs: number('transactional.id.expiration.ms'),
    expirationCheckIntervalMs: number('transaction.remove.expired.transaction.cleanup.interval.ms'),
    maxEpoch: number('transaction.max.producer.epoch'),
  }
}

export function transactionsTopicSpec(config: ReadonlyMap<string, string>): TopicSpec {
  const number = numbersOf(staticLayers(config))
  return {
    partitionCount: number('transaction.state.log.num.partitions'),
    replicationFactor: number('transaction.state.log.replication.factor'),
    configs: new Map([
      ['cleanup.policy', 'compact'],
      ['compression.type', 'producer'],
      ['min.insync.replicas', `${number('transaction.state.log.min.isr')}`],
      ['segment.bytes', `${number('transaction.state.log.segment.bytes')}`],
      // Losing a Prepare record could cause a transaction to be both committed and aborted.
      ['unclean.leader.election.enable', 'false'],
    ]),
  }
}
