// Automatic creation of topics on first use.

export interface TopicsOnDemand {
  /**
   * Asks the controller to create the topic if it does not exist. An internal topic has its own
   * partition count, replication factor and configs. Other topics use `num.partitions`,
   * `default.replication.factor` and the `configs` argument. Returns immediately; a client that
   * needs the topic retries.
   */
  ensure(name: string, configs?: ReadonlyMap<string, string>): void
}
