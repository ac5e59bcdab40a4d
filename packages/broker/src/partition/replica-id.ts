// Identifies a replica within a broker.

export interface ReplicaId {
  readonly topicId: string
  readonly partitionIndex: number
}

/** Returns the id under which the replica's log is stored. Fetchers use the same id as `key`. */
export function logIdOf({ topicId, partitionIndex }: ReplicaId): string {
  return `${topicId}-${partitionIndex}`
}
