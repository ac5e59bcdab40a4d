// Automatic creation of topics on first use.

/** The settings of a new topic; -1 selects the controller's default. */
export interface TopicSpec {
  readonly partitionCount: number
  /** Capped at the number of brokers in the cluster. */
  readonly replicationFactor: number
  readonly configs: ReadonlyMap<string, string>
}

export interface TopicsOnDemand {
  /**
   * Asks the controller to create the topic if it does not exist. An internal topic has its own
   * partition count, replication factor and configs. Other topics use `spec`, or else
   * `num.partitions` and `default.replication.factor`. Returns immediately; a client that needs the
   * topic retries.
   */
  ensure(name: string, spec?: Partial<TopicSpec>): void
  /** Whether the controller has refused to create the topic in the last few seconds. */
  wasRefused(name: string): boolean
}
