// Identifies a replica within a broker.

export interface ReplicaId {
  readonly topicId: string
  readonly partitionIndex: number
}

/** Returns the id under which the replica's log is stored. Fetchers use the same id as `key`. */
export function logIdOf({ topicId, partitionIndex }: ReplicaId): string {
  return `${topicId}-${partitionIndex}`
}

/** The inverse of `logIdOf`. */
export function replicaIdOf(logId: string): ReplicaId {
  const split = logId.lastIndexOf('-')
  return { topicId: logId.slice(0, split), partitionIndex: Number(logId.slice(split + 1)) }
}
