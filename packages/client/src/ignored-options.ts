// Warns of options that a client or its call does not have, such as those of KafkaJS. They are
// not refused, because programs that come from KafkaJS pass them.

import type { Logger } from '@klamm/base/env'

const names = {
  'new Kafka': `clientId brokers ssl sasl authenticationRetryMs connectionTimeoutMs requestTimeoutMs
    retry metadataMaxAgeMs logger env signal defaults`,
  retry: 'initialMs maxMs',
  'kafka.producer': `key value acks idempotent compression lingerMs batchBytes maxBufferedBytes
    onFull deliveryTimeoutMs maxInFlight partitioner allowAutoTopicCreation allowQueueTopics
    allowKeylessReordering transactionalId transactionTimeoutMs`,
  'kafka.consumer': `groupId topics partitions fromBeginning groupProtocol groupRemoteAssignor
    groupInstanceId assignors sessionTimeoutMs heartbeatIntervalMs rebalanceTimeoutMs autoCommit
    autoCommitIntervalMs maxBufferedBytes maxBytesPerPartition minBytes maxWaitMs isolationLevel
    rackId key value onRecordError deadLetterTopic restart allowAutoTopicCreation allowQueueTopics
    attempts backoff handlerTimeoutMs slowHandlerMs onPartitionsAssigned onPartitionsRevoked
    onPartitionsLost retryFor`,
  restart: 'maxRestarts windowMs',
  'consumer.subscribe': 'topics',
  'consumer.run': `eachMessage eachBatch eachBatchAutoResolve concurrency signal abortHandlers size
    maxWait`,
  'kafka.shareConsumer': `groupId topics key value onRecordError renewLocks maxWaitMs maxBytes
    rackId allowQueueTopics attempts backoff handlerTimeoutMs slowHandlerMs`,
  'shareConsumer.run': 'eachMessage concurrency autoAccept signal',
  'kafka.pipeline': 'consumer producer',
  'pipeline.run': 'eachMessage eachBatch signal abortHandlers',
  send: 'topic messages acks compression',
  sendBatch: 'topicMessages acks compression',
  'the second argument of a send': 'signal',
  'admin.createTopics': 'topics ifNotExists validateOnly waitForLeaders',
  'a new topic': 'topic numPartitions replicationFactor replicaAssignment configs',
  'admin.createPartitions': 'topicPartitions validateOnly',
  'admin.alterConfigs': 'resources validateOnly',
  'an offset reset': 'groupId topic partitions to dryRun',
} as const

type Place = keyof typeof names

/** A call does not compile if the type of its options has a name that the table lacks. */
type Listed<P extends Place, Options> = {
  [N in keyof Options & string]?: (typeof names)[P] extends `${string}${N}${string}`
    ? unknown
    : never
}

export function warnOfIgnored<P extends Place, Options extends object>(
  log: Logger,
  place: P,
  options: (Options & NoInfer<Listed<P, Options>>) | undefined,
): void {
  // An instance of a class, such as one with a method `eachMessage`, has fields of its own.
  if (options?.constructor !== Object) return
  const namesOf = (each: string) => names[each as Place]?.split(/\s+/) ?? []
  const known = namesOf(place)
  const owner = `kafka.${place.split('.')[0]}`
  for (const option of Object.keys(options)) {
    if (known.includes(option) || Reflect.get(options, option) === undefined) continue
    const isMeant = (name: string) => name === option || name === `${option}Ms`
    const [here, ofOwner] = [known.find(isMeant), namesOf(owner).find(isMeant)]
    const listed = known.filter(name => name !== 'defaults').join(', ')
    const otherwise = ofOwner ? `pass ${ofOwner} to ${owner}` : `it has ${listed}`
    const advice = here ? `use ${here}` : otherwise
    log.warn(`${option} is not an option of ${place}, and is ignored; ${advice}`, { option })
  }
}

const maxSeenNames = 100

/** `warnOfIgnored` for a hot path: it checks each name once, and allocates nothing after that. */
export class IgnoredOptions<P extends Place> {
  readonly #place: P
  readonly #seen = new Set<string>()

  constructor(place: P) {
    this.#place = place
  }

  check<Options extends object>(log: Logger, options: Options & NoInfer<Listed<P, Options>>): void {
    for (const name in options) {
      if (this.#seen.has(name) || Reflect.get(options, name) === undefined) continue
      if (this.#seen.size === maxSeenNames || options.constructor !== Object) return
      this.#seen.add(name)
      warnOfIgnored<P, object>(log, this.#place, { [name]: true })
    }
  }
}
