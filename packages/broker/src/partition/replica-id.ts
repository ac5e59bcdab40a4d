// Identifies a replica within a broker.

export interface ReplicaId {
  readonly topicId: string
  readonly partitionIndex: number
}

/** The id of the replica's log in the store. Also the `key` by which fetchers look it up. */
export function logIdOf({ topicId, partitionIndex }: ReplicaId): string {
  return `${topicId}-${partitionIndex}`
}
