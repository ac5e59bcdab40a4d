// The inputs of the group state machine that are not in its log: cluster metadata, per-group
// configs, and the codec of the classic consumer protocol. The codec is passed in because the pure
// (I/O-free) code in core/ is not allowed to import it.

export interface Topic {
  readonly id: string
  readonly name: string
  readonly partitionCount: number
}

export interface NamedPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

export interface ClassicSubscription {
  /** The subscription's format version. The member's assignment must not use a higher version. */
  readonly version: number
  readonly topics: readonly string[]
  readonly owned: readonly NamedPartitions[]
  readonly rackId: string | undefined
}

export interface ClassicAssignment {
  readonly assigned: readonly NamedPartitions[]
  readonly hasUserData: boolean
}

/**
 * Decodes and encodes the subscriptions and assignments in JoinGroup and SyncGroup. Decoding
 * returns undefined for malformed bytes.
 */
export interface ConsumerProtocol {
  decodeSubscription(bytes: Uint8Array): ClassicSubscription | undefined
  decodeAssignment(bytes: Uint8Array): ClassicAssignment | undefined
  encodeAssignment(assigned: readonly NamedPartitions[], version: number): Uint8Array
}

export interface GroupContext {
  /** An id that changes on each start of an embedded cluster; see `JoinRequest`. */
  readonly runId: string | undefined
  readonly consumerProtocol: ConsumerProtocol
  /**
   * A number that changes whenever topic names, partition counts or permissions may have changed.
   */
  metadataVersion(): number
  topicByName(name: string): Topic | undefined
  topicById(topicId: string): Topic | undefined
  /** The used fraction of the broker's memory for groups and offsets. */
  memoryFraction(): number
  /** The configs that were set for one group, by name. */
  overridesOf(groupId: string): ReadonlyMap<string, string>
}
