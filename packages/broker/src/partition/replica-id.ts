// How the parts of a broker name one of its replicas to each other.

export interface ReplicaId {
  readonly topicId: string
  readonly partitionIndex: number
}

/** Under which the store has its log; also its `key`, by which fetchers find it. */
export function logIdOf({ topicId, partitionIndex }: ReplicaId): string {
  return `${topicId}-${partitionIndex}`
}
