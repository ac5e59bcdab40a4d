// KafkaJS ignores an option that is misspelled or given to the wrong call. So does this module's
// API, but with a warning.

import type { Logger } from './logger.ts'

const known = {
  Kafka: `brokers ssl sasl clientId connectionTimeout authenticationTimeout requestTimeout env
    reauthenticationThreshold enforceRequestTimeout retry socketFactory logLevel logCreator`,
  producer: `createPartitioner retry metadataMaxAge allowAutoTopicCreation idempotent
    transactionalId transactionTimeout maxInFlightRequests`,
  consumer: `groupId partitionAssigners metadataMaxAge sessionTimeout rebalanceTimeout retry rackId
    heartbeatInterval maxBytesPerPartition minBytes maxBytes maxWaitTimeInMs allowAutoTopicCreation
    maxInFlightRequests readUncommitted`,
  admin: 'retry',
  subscribe: 'topic topics fromBeginning',
  run: `autoCommit autoCommitInterval autoCommitThreshold eachBatchAutoResolve eachMessage eachBatch
    partitionsConsumedConcurrently`,
  send: 'acks compression',
}

export function warnOfUnknownOptions(log: Logger, call: keyof typeof known, given: object): void {
  for (const [name, value] of Object.entries(given ?? {})) {
    const has = (names: string): boolean => names.split(/\s+/).includes(name)
    if (value === undefined || has(known[call])) continue
    const calls = Object.entries(known).flatMap(([other, names]) => (has(names) ? other : []))
    const advice = calls.length > 0 ? `pass it to ${calls.join('() or ')}()` : 'check its spelling'
    log.warn(`${call}() ignores the option ${name}: ${advice}`)
  }
}
