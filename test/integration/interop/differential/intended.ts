// The differences from Kafka that are intended. None of them may make a working program fail.

interface Intended {
  /** Matches the scenario and the label. */
  readonly what: RegExp
  /** Matches Klamm's answer, so that another answer counts as a new difference. */
  readonly klamm: RegExp
  readonly reason: string
}

export const intended: readonly Intended[] = [
  {
    what: /^fetch waits: .*partitionMaxBytes=600$/,
    klamm: /^at once/,
    reason: 'waiting cannot add to a read that its partition’s limit has stopped',
  },
  {
    what: /^missing group: ShareGroupHeartbeat v1, unknown member/,
    klamm: /^UNKNOWN_MEMBER_ID$/,
    reason: 'the member of a deleted share group is told to join again',
  },
  {
    what: /^(empty )?classic group: ConsumerGroupHeartbeat v1, unknown member/,
    klamm: /^UNKNOWN_MEMBER_ID$/,
    reason: 'a member that was removed before its group became classic is told to join again',
  },
  {
    what: /share group: DescribeShareGroupOffsets/,
    klamm: /startOffset=0/,
    reason: 'the start offset is fixed at the subscription, not at the first fetch',
  },
  {
    what: /^consumer member: OffsetFetch v9, no epoch$/,
    klamm: /committedOffset=1/,
    reason: 'a request without a member epoch counts as that of an admin client',
  },
  {
    what: /: ShareAcknowledge v2, beyond the log$/,
    klamm: /INVALID_RECORD_STATE/,
    reason: 'a record that does not exist is refused like any other that is not acquired',
  },
  {
    what: /: IncrementalAlterConfigs v1, unknown operation$/,
    klamm: /INVALID_REQUEST/,
    reason: 'Kafka fails with an internal error',
  },
  {
    what: /^timeouts of .*: (Create|DeleteTopics|ElectLeaders|AlterPartitionReassignments)/,
    klamm:
      /\[(ok|numPartitions=1 replicationFactor=1|ELECTION_NOT_NEEDED|NO_REASSIGNMENT_IN_PROGRESS)\]/,
    reason: "the controller answers with the result, where Kafka's times out",
  },
  {
    what: /: Fetch v12, (maxBytes|partitionMaxBytes)=-1$/,
    klamm: /batches=1/,
    reason: 'a negative size counts as 0, where Kafka fails with an internal error',
  },
  {
    what: /: ShareFetch v2, maxBytes=-1$/,
    klamm: /^no records$/,
    reason: 'a negative size counts as 0, where Kafka fails with an internal error',
  },
  {
    what: /: ShareFetch v2, batchSize=/,
    klamm: /acquiredRecords\[firstOffset=2 lastOffset=5 deliveryCount=1\]/,
    reason: 'the same records are acquired, but listed as one range',
  },
  {
    what: /: DeleteTopics v5, named twice$/,
    klamm: /\[INVALID_REQUEST, INVALID_REQUEST\]/,
    reason: 'the same error, for each mention of the topic',
  },
  {
    what: /^group configs: (streams\.\S+|share\.assignment\.interval\.ms) accepts$/,
    klamm: /20000/,
    reason: "a config without effect is not checked against the broker's limits",
  },
  {
    what: /^group configs: errors\.deadletterqueue\.topic\.name accepts$/,
    klamm: /^empty$/,
    reason: 'the prefix is checked when the config is set; Kafka checks it for each dead letter',
  },
  {
    what: /^(topic|broker) configs: (log\.)?record\.validation\.enable/,
    klamm: /./,
    reason: "Klamm's own config",
  },
  {
    what: /^topic configs: confluent\.(key|value)\.schema\.validation/,
    klamm: /^(|type 1, value false)$/,
    reason: "Confluent's config, which Apache Kafka does not have",
  },
  {
    what: /^broker configs: (allowed\.connections|log\.dir\.m|max\.\w+gress|max\.partitions|sasl\.iam\.|transaction\.max\.producer\.epoch)/,
    klamm: /^type/,
    reason: "Klamm's own config",
  },
  {
    what: /^broker configs: (allow\.everyone\.if|super\.users|group\.\w+\.assignor\.offload)/,
    klamm: /^type/,
    reason: 'Kafka accepts this config too, but describes it only when it is set',
  },
]
