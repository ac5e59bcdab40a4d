// The interface through which a load uses a client whose operations are recorded. Each client
// library has an adapter that implements it.

import type { Failure } from '../outcome.ts'
import type { Recorder } from '../recorder.ts'

export interface Place {
  readonly recorder: Recorder
  readonly bootstrapServers: readonly string[]
  readonly topic: string
}

export interface RecordedProducer {
  /**
   * Sends new records to one partition, with acks=all and idempotence. Resolves with the failure,
   * if any. After a failure, only Klamm's own producer may be used again.
   */
  send(partition: number, count: number): Promise<Failure | undefined>
  close(): Promise<void>
}

/** A consumer group member that starts at the earliest offset and commits the records it reads. */
export interface RecordedMember {
  /** With `hurry`, closes abruptly like a crashing process, as far as the client allows that. */
  close(options: { readonly hurry: boolean }): Promise<void>
}

export interface RecordedClient {
  readonly name: string
  producer(place: Place): Promise<RecordedProducer>
  member(place: Place, groupId: string): Promise<RecordedMember>
}

export const sessionTimeoutMs = 10_000
export const heartbeatIntervalMs = 1_000
/** A member's pause between two batches, in ms, so that the other clients can run. */
export const breakMs = 20
