// The client interface of the interop suite, which lets each behaviour be written once. A minimal
// adapter implements it for each client library.

import type { CompressionName } from '@klamm/protocol'

export interface Sent {
  readonly key: string | null
  readonly value: string | null
  /** In order; a name may occur several times. */
  readonly headers: readonly (readonly [name: string, value: string])[]
  /** Milliseconds since the Unix epoch. */
  readonly timestamp: number
}

export interface Seen extends Sent {
  readonly partition: number
  readonly offset: number
}

export interface SendOptions {
  readonly compression?: CompressionName
  readonly isIdempotent?: boolean
}

export interface ReadOptions {
  /**
   * Where to start reading: an offset, or the first record at or after a timestamp. Defaults to the
   * beginning.
   */
  readonly from?: { readonly offset: number } | { readonly timestamp: number }
  /** Whether to include the records of open and aborted transactions. */
  readonly isUncommitted?: boolean
}

/** A group member that reads from the beginning, and commits the records that it has consumed. */
export interface Member {
  /** The partitions that this member currently considers assigned to it. */
  owned(): readonly number[]
  readonly seen: readonly Seen[]
  /** Commits, leaves the group and closes. */
  leave(): Promise<void>
}

export interface MortalMember extends Member {
  /** Crashes the member, without leaving the group. */
  die(): void
}

/** The minimal set of admin operations that the suite needs from a client. */
export interface InteropAdmin {
  createTopic(topic: string, partitions: number): Promise<void>
  deleteTopic(topic: string): Promise<void>
  partitions(topic: string): Promise<number | undefined>
  /** Raises the number of partitions. */
  grow(topic: string, partitions: number): Promise<void>
  setConfig(topic: string, name: string, value: string): Promise<void>
  config(topic: string, name: string): Promise<string | null | undefined>
  groups(): Promise<readonly string[]>
  /** Returns the group's state and its number of members. */
  describeGroup(groupId: string): Promise<readonly [state: string, members: number]>
  deleteGroup(groupId: string): Promise<void>
}

export interface InteropClient {
  /** The client's name in `clients.ts`. */
  readonly name: string
  /** The protocol names of the assignors that the client supports. The first is its default. */
  readonly assignors: readonly string[]
  /** False if the client cannot set a timestamp, so that every record gets its send time. */
  readonly setsTimestamps: boolean
  /** Whether the client can filter out all records of aborted transactions. */
  readonly readsCommitted: boolean
  /** Sends the batches to partition 0 of a topic sequentially, with one call per batch. */
  send(topic: string, batches: readonly (readonly Sent[])[], options: SendOptions): Promise<void>
  /** Reads `count` records from partition 0. */
  read(topic: string, count: number, options?: ReadOptions): Promise<Seen[]>
  join(groupId: string, topic: string, assignor: string): Promise<Member>
  /** Like `join`, but runs the member in its own process. */
  joinMortal(groupId: string, topic: string, assignor: string): MortalMember
  topics(): Promise<readonly string[]>
  readonly admin?: InteropAdmin
}

/**
 * Pass this as the `assignor` of `join` to use the KIP-848 protocol with the coordinator's default
 * assignor.
 */
export const kip848 = 'KIP-848'

/**
 * The session timeout of classic members. It is long enough for a busy machine, and is the minimum
 * that a broker allows by default.
 */
export const sessionTimeoutMs = 6_000
export const heartbeatIntervalMs = 300
/** Short, because a consumer that stops first waits for its in-flight fetch. */
export const maxWaitMs = 200
