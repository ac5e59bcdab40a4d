// The broker configs whose defaults differ from Kafka's.

/**
 * With these defaults, a failed broker is detected in 3 s instead of Kafka's 9 s. The short timeout
 * is safe because the brokers share one host. It is needed because KafkaJS clients exhaust their
 * default retries after about 9 s.
 */
export function defaultConfig(brokers: number): readonly (readonly [string, string])[] {
  return [
    ...replicationDefaults(brokers),
    ['broker.session.timeout.ms', '3000'],
    ['broker.heartbeat.interval.ms', '500'],
  ]
}

/**
 * The session timeout of consumers in an application that embeds a broker with `startBroker`, in
 * ms. Kafka's default minimum is 6 s.
 */
export const serviceSessionMs = 4_000

/**
 * The heartbeat interval of consumers in an application that embeds a broker with `startBroker`, in
 * ms. Group members learn of a rebalance from a heartbeat response, so this interval limits how
 * long each rebalance round pauses them.
 */
export const serviceHeartbeatMs = 250

/** Defaults for brokers embedded in a service, where a broker and its clients crash together. */
export function serviceDefaults(
  voters: number,
  given: ReadonlyMap<string, string>,
): readonly (readonly [string, string])[] {
  // Apply both defaults or neither: the heartbeat interval must stay below the session timeout.
  const session = [
    ['group.consumer.session.timeout.ms', `${serviceSessionMs}`],
    ['group.consumer.heartbeat.interval.ms', `${serviceHeartbeatMs}`],
  ] as const
  return [
    ...defaultConfig(voters),
    ['group.min.session.timeout.ms', '1000'],
    ['group.consumer.min.session.timeout.ms', '1000'],
    ['group.consumer.min.heartbeat.interval.ms', `${serviceHeartbeatMs}`],
    ...(session.some(([name]) => given.has(name)) ? [] : session),
  ]
}

/**
 * Defaults to a replication factor of up to 3 instead of Kafka's 1, as managed services do. With
 * three brokers or more, an acknowledged record is on two disks and one broker may be down.
 */
export function replicationDefaults(brokers: number): readonly (readonly [string, string])[] {
  return [
    ['default.replication.factor', `${Math.min(3, brokers)}`],
    ['min.insync.replicas', brokers >= 3 ? '2' : '1'],
  ]
}
