// The options of the public calls, by name. `unknown-option.ts` refuses all others.
//
// A row has one list for each argument that is checked, with `|` between them. The row
// `NAME of CALL` is for the object in the option NAME, or for each object of an array there.
// Options that are declared together with their rules, such as the settings of a queue or the spec
// of a cluster, are not repeated here: their checks pass those declarations to `unknownOptionText`.

const call = 'signal timeoutMs'
const many = `failures ${call}` as const
const acl = 'resourceType resourceName patternType principal host operation permission'
const reset = `groupId topic partitions to dryRun | ${call}` as const
const handling = 'attempts backoff handlerTimeoutMs slowHandlerMs'
const serde = 'schema references subject autoRegister'
const move = 'onMoved throttle'

const clients = {
  'new Kafka': `clientId brokers ssl sasl authenticationRetryMs connectionTimeoutMs requestTimeoutMs
    retry metadataMaxAgeMs logger env signal defaults`,
  'retry of new Kafka': 'initialMs maxMs',
  // What Node's `tls.connect` takes: its own options, a secure context's, and a socket's.
  ssl: `ca cert key pfx passphrase rejectUnauthorized servername checkServerIdentity crl ciphers
    minVersion maxVersion secureContext secureOptions secureProtocol session sessionIdContext
    sessionTimeout ticketKeys sigalgs ecdhCurve dhparam minDHSize honorCipherOrder pskCallback
    allowPartialTrustChain certificateCompression clientCertEngine privateKeyEngine enableTrace
    privateKeyIdentifier ALPNProtocols ALPNCallback SNICallback requestCert requestOCSP
    host port path socket lookup family hints localAddress localPort autoSelectFamily
    autoSelectFamilyAttemptTimeout timeout noDelay keepAlive keepAliveInitialDelay blockList signal
    typeOfService allowHalfOpen onread fd readable writable highWaterMark readableHighWaterMark
    writableHighWaterMark`,
  'kafka.listQueues': call,
  traceClients: 'tracerProvider',

  'kafka.producer': `key value acks idempotent compression lingerMs batchBytes maxBufferedBytes
    onFull deliveryTimeoutMs maxInFlight partitioner allowAutoTopicCreation allowQueueTopics
    allowKeylessReordering transactionalId transactionTimeoutMs`,
  'producer.connect': 'signal',
  'producer.send': 'topic messages acks compression | signal',
  'producer.sendBatch': 'topicMessages acks compression | signal',
  'topicMessages of producer.sendBatch': 'topic messages',
  // Also the argument of `enqueue`, and a copy of a consumed message that is passed on. The
  // names from `attributes` on are those of a message of KafkaJS.
  'a message': `key value headers partition timestamp topic acks compression offset leaderEpoch
    deliveryCount attributes size crc magicByte batchContext isControlRecord`,
  'producer.transaction': 'signal',
  'producer.beginTransaction': 'signal',
  'producer.flush': 'signal',
  'producer.close': 'timeoutMs',

  'kafka.consumer': `groupId topics partitions fromBeginning groupProtocol groupRemoteAssignor
    groupInstanceId assignors sessionTimeoutMs heartbeatIntervalMs rebalanceTimeoutMs autoCommit
    autoCommitIntervalMs maxBufferedBytes maxBytesPerPartition minBytes maxWaitMs isolationLevel
    rackId key value onRecordError deadLetterTopic restart allowAutoTopicCreation allowQueueTopics
    onPartitionsAssigned onPartitionsRevoked onPartitionsLost retryFor ${handling}`,
  'restart of kafka.consumer': 'maxRestarts windowMs',
  'consumer.connect': 'signal',
  'consumer.subscribe': 'topics',
  'consumer.run': `eachMessage eachBatch eachBatchAutoResolve concurrency signal abortHandlers size
    maxWait`,
  'consumer.messages': 'signal',
  'consumer.batches': 'signal size maxWait',
  'consumer.partitions': 'signal',
  'consumer.commit': 'signal',
  'consumer.groupMetadata': 'of signal',
  'consumer.pause': 'topic partitions',
  'consumer.resume': 'topic partitions',
  'consumer.joined': 'signal',
  'consumer.caughtUp': 'signal',
  'consumer.stop': 'timeoutMs',
  'consumer.close': 'timeoutMs',

  'kafka.pipeline': 'consumer producer',
  'pipeline.run': 'eachMessage eachBatch signal abortHandlers',
  'pipeline.close': 'timeoutMs',

  'kafka.shareConsumer': `groupId topics key value onRecordError renewLocks maxWaitMs maxBytes
    rackId allowQueueTopics ${handling}`,
  'shareConsumer.run': 'eachMessage concurrency autoAccept signal',
  'shareConsumer.messages': 'signal',
  'shareConsumer.joined': 'signal',
  'shareConsumer.close': 'timeoutMs',
  'message.release': 'attempted error',
  'message.reject': 'error',

  'new SchemaRegistry': 'url auth ssl timeoutMs retries signal env',
  'registry.subjects': 'deleted',
  'registry.versions': 'deleted',
  'registry.version': 'deleted',
  'registry.delete': 'version permanent',
  'avro()': serde,
  'jsonSchema()': serde,
  'protobuf()': `${serde} messageName countMapEntries`,
  // A schema that the registry has returned also says where it is registered.
  'a schema': 'schemaType schema references subject version id',
} as const

const admin = {
  'admin.connect': `failFast ${call}`,
  'admin.close': 'timeoutMs',
  'admin.listTopics': `includeInternal ${call}`,
  'admin.topics': `pageSize includeInternal ${call}`,
  'admin.describeTopics': many,
  'admin.createTopics': `topics ifNotExists validateOnly waitForLeaders | ${many}`,
  'topics of admin.createTopics': 'topic numPartitions replicationFactor replicaAssignment configs',
  'admin.deleteTopics': `topics | ${many}`,
  'admin.createPartitions': `topicPartitions validateOnly | ${many}`,
  'topicPartitions of admin.createPartitions': 'topic count assignments',
  'admin.deleteTopicRecords': `topic partitions | ${many}`,
  'admin.describeProducers': many,
  'admin.fetchTopicOffsets': `isolationLevel ${call}`,
  'admin.fetchTopicOffsetsByTimestamp': `isolationLevel ${call}`,
  'admin.listOffsets': `isolationLevel ${many}`,
  'admin.listGroups': `states types ${call}`,
  'admin.listGroupsByBroker': `states types ${many}`,
  'admin.describeGroups': many,
  'admin.removeMembers': `groupId members reason | ${many}`,
  'admin.deleteGroups': many,
  'admin.fetchOffsets': `groupId topics requireStable | ${call}`,
  'admin.setOffsets': `groupId topic partitions | ${many}`,
  'admin.resetOffsets': reset,
  'admin.deleteOffsets': `groupId topics | ${many}`,
  'topics of admin.deleteOffsets': 'topic partitions',
  'admin.describeShareGroups': many,
  'admin.fetchShareOffsets': `groupId topics | ${call}`,
  'admin.setShareOffsets': `groupId topic partitions | ${many}`,
  'admin.resetShareOffsets': reset,
  'admin.deleteShareOffsets': `groupId topics | ${many}`,
  'admin.listTransactions': `states producerIds ${call}`,
  'admin.describeTransactions': many,
  'admin.fenceProducers': many,
  'admin.findHangingTransactions': `topics ${call}`,
  'admin.abortTransaction': call,
  'admin.describeConfigs': `resources includeSynonyms includeDocumentation | ${many}`,
  'resources of admin.describeConfigs': 'type name configNames',
  'admin.alterConfigs': `resources validateOnly | ${many}`,
  'resources of admin.alterConfigs': 'type name configs',
  'admin.listConfigResources': call,
  'admin.describeCluster': `includeFenced includeAutopilot askedBrokerId ${call}`,
  'admin.describeQuorum': call,
  'admin.electLeaders': `partitions electionType | ${many}`,
  'admin.unregisterBroker': call,
  'admin.addVoter': call,
  'admin.removeVoter': call,
  'admin.alterPartitionReassignments': many,
  'admin.listPartitionReassignments': call,
  'admin.describeLogDirs': `brokerIds partitions | ${many}`,
  'admin.alterReplicaLogDirs': many,
  'admin.describeFeatures': call,
  'admin.updateFeatures': `updates validateOnly | ${many}`,
  'updates of admin.updateFeatures': 'name level kind',
  'admin.describeBackup': call,
  'admin.backUpNow': call,
  'admin.describeRecovery': `brokerId ${call}`,
  'admin.recoverQuorum': `confirm brokerId ${call}`,
  'admin.describeAcls': `${acl} | ${call}`,
  'admin.createAcls': `${acl} | ${many}`,
  'admin.deleteAcls': `${acl} | ${many}`,
  'admin.describeQuotas': `user clientId ip | ${call}`,
  'admin.alterQuotas': `quotas validateOnly | ${many}`,
  'quotas of admin.alterQuotas': 'entity limits',
  'entity of quotas of admin.alterQuotas': 'user clientId ip',
  'admin.describeScramUsers': many,
  'admin.alterScramUsers': `user mechanism password iterations | ${many}`,
} as const

const queues = {
  threadHandler: 'use errors',
  addFlow: 'signal',
  erase: 'timeoutMs signal ignoreRetention onProgress children',
  drain: 'states group',
  debounce: 'wait maxWait',
  'a scheduler': 'pattern every tz missed overlap',
  "a scheduler's job template": 'name data opts',
  waitUntilFinished: 'timeoutMs signal onProgress',
  output: 'after follow onVoid signal',
  close: 'timeoutMs',
  cancel: 'children',
  retry: 'from force',
  signal: 'repeat',
  'step.run': 'attempts backoff timeout undo undoOnError',
  'step.waitForEvent': 'timeout event',
  'step.waitForAnyEvent': 'timeout',
  'a group': 'concurrency limiter paused',
  'state.set': 'ttl',
  'step.patched': 'enabled impliedBy',
  'queue.removeJobScheduler': 'force',
  'deadLetters.redrive': 'ids all',
  'deadLetters.remove': 'ids all',
  'new RetryAfterError': 'message cause',
  'new DelayedError': 'cause',
} as const

const brokers = {
  'cluster.metrics': 'level',
  'cluster.addBroker': 'zone',
  'cluster.close': 'timeoutMs',
  defaultBroker: 'logger handleSignals allowDevelopmentDirectory defaults',
  'broker.ready': call,
  'broker.close': 'timeoutMs leave',
  brokerSettings: 'file environment options',
  startHostBroker: 'signal onFailure',
  movePartitions: move,
  spreadPartitions: move,
  emptyBroker: move,
} as const

const testing = {
  'faults.moveLeader': 'topic partition to',
  'faults.moveCoordinator': 'groupId to',
  waitForRecords: `count where key value ${call}`,
  waitForZeroLag: call,
  waitForIdle: call,
  waitForJob: call,
  'clock.advance': 'waitMs',
  simulate: `seeds firstSeed seed replay aim failReal locks realTimeout brokers config faults
    limit acceptGaps`,
} as const

const kafkaJsRetry = 'maxRetryTime initialRetryTime factor multiplier retries restartOnFailure'
const kafkaJsAcl = `resourceType resourceName resourcePatternType principal host operation
  permissionType`

/** Every option that KafkaJS 2.2 documents, whether or not it has an effect here. */
const kafkaJs = {
  'Kafka()': `brokers ssl sasl clientId connectionTimeout authenticationTimeout requestTimeout env
    reauthenticationThreshold enforceRequestTimeout retry socketFactory logLevel logCreator`,
  'retry of Kafka()': kafkaJsRetry,
  'producer()': `createPartitioner retry metadataMaxAge allowAutoTopicCreation idempotent
    transactionalId transactionTimeout maxInFlightRequests`,
  'retry of producer()': kafkaJsRetry,
  'send()': 'topic messages acks timeout compression',
  'sendBatch()': 'topicMessages acks timeout compression',
  'consumer()': `groupId partitionAssigners metadataMaxAge sessionTimeout rebalanceTimeout retry
    rackId heartbeatInterval maxBytesPerPartition minBytes maxBytes maxWaitTimeInMs
    allowAutoTopicCreation maxInFlightRequests readUncommitted`,
  'retry of consumer()': kafkaJsRetry,
  'subscribe()': 'topic topics fromBeginning',
  'run()': `autoCommit autoCommitInterval autoCommitThreshold eachBatchAutoResolve eachMessage
    eachBatch partitionsConsumedConcurrently`,
  'admin()': 'retry',
  'retry of admin()': kafkaJsRetry,
  'createTopics()': 'topics validateOnly waitForLeaders timeout',
  'topics of createTopics()':
    'topic numPartitions replicationFactor replicaAssignment configEntries',
  'deleteTopics()': 'topics timeout',
  'createPartitions()': 'topicPartitions validateOnly timeout',
  'fetchTopicMetadata()': 'topics',
  'deleteTopicRecords()': 'topic partitions',
  'alterPartitionReassignments()': 'topics timeout',
  'listPartitionReassignments()': 'topics timeout',
  'fetchOffsets()': 'groupId topics resolveOffsets',
  'setOffsets()': 'groupId topic partitions',
  'resetOffsets()': 'groupId topic earliest',
  'describeConfigs()': 'resources includeSynonyms',
  'alterConfigs()': 'resources validateOnly',
  'createAcls()': 'acl',
  'describeAcls()': kafkaJsAcl,
  'deleteAcls()': 'filters',
  'filters of deleteAcls()': kafkaJsAcl,
} as const

export const optionTable = {
  ...clients,
  ...admin,
  ...queues,
  ...brokers,
  ...testing,
  ...kafkaJs,
} as const

export type Call = keyof typeof optionTable

/** The options, of any call, that may be an object whose names the caller chooses. */
export const recordOptions: ReadonlySet<string> = new Set(
  'config configs limits env dependencies relayPorts signals events errors'.split(' '),
)

/** These are accepted, but no message offers them: they have no effect, or are not for users. */
export const unlistedOptions: readonly string[] = [
  'defaults',
  'env',
  'attributes',
  'crc',
  'magicByte',
  'batchContext',
  'isControlRecord',
]

/**
 * Their argument may be an instance of a class, which has fields of its own: an object with a
 * method `eachMessage`, a consumed message, or whatever a test runner passes to a hook.
 */
export const takeInstances: readonly Call[] = [
  'consumer.run',
  'shareConsumer.run',
  'pipeline.run',
  'run()',
  'a message',
  'defaultBroker',
]

/** Where to look for an option that was given to the wrong call, by the start of a call's name. */
export const relatedCalls: Readonly<Record<string, readonly Call[]>> = {
  'producer.': ['kafka.producer'],
  'consumer.': ['kafka.consumer'],
  'kafka.consumer': ['consumer.run'],
  'shareConsumer.': ['kafka.shareConsumer'],
  'kafka.shareConsumer': ['shareConsumer.run'],
  'consumer()': ['run()', 'subscribe()'],
  'run()': ['consumer()', 'subscribe()'],
  'producer()': ['send()'],
}
