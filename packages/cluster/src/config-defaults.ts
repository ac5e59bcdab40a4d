// The broker configs whose defaults are others than in Kafka.

/**
 * A broker that is missing is noticed in 3 s instead of 9: no network lies between the brokers, and
 * clients with KafkaJS's own retries give up after about 9 s.
 */
export function defaultConfig(brokers: number): readonly (readonly [string, string])[] {
  return [
    ...replicationDefaults(brokers),
    ['broker.session.timeout.ms', '3000'],
    ['broker.heartbeat.interval.ms', '500'],
  ]
}

/**
 * What Kafka leaves at one replica is replicated here as far as there are brokers, as in managed
 * clusters: an acknowledged record is on two disks, and one broker may be missing.
 */
export function replicationDefaults(brokers: number): readonly (readonly [string, string])[] {
  return [
    ['default.replication.factor', `${Math.min(3, brokers)}`],
    ['min.insync.replicas', brokers >= 3 ? '2' : '1'],
  ]
}
