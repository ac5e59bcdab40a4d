// What the interop suite asks of a client, so that each behaviour is written once. An adapter says
// it in the words of its client, in as few lines as that takes.

import type { CompressionName } from '@klamm/protocol'

export interface Sent {
  readonly key: string | null
  readonly value: string | null
  /** In order; a name may occur several times. */
  readonly headers: readonly (readonly [name: string, value: string])[]
  /** In ms since 1970. */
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
  /** An offset, or the first record at or after a time; the beginning when left out. */
  readonly from?: { readonly offset: number } | { readonly timestamp: number }
  /** Also what belongs to open and aborted transactions. */
  readonly isUncommitted?: boolean
}

/** A member of a group that reads from the beginning, and commits what it has seen. */
export interface Member {
  /** The partitions it has, as far as it knows. */
  owned(): readonly number[]
  readonly seen: readonly Seen[]
  /** Commits, leaves the group and closes. */
  leave(): Promise<void>
}

export interface MortalMember extends Member {
  /** Gone without a word. */
  die(): void
}

/** What a client can administer, in the least words that it can be asked for with. */
export interface InteropAdmin {
  createTopic(topic: string, partitions: number): Promise<void>
  deleteTopic(topic: string): Promise<void>
  partitions(topic: string): Promise<number | undefined>
  /** Raises the number of partitions. */
  grow(topic: string, partitions: number): Promise<void>
  setConfig(topic: string, name: string, value: string): Promise<void>
  config(topic: string, name: string): Promise<string | null | undefined>
  groups(): Promise<readonly string[]>
  /** Its state and the number of its members. */
  describeGroup(groupId: string): Promise<readonly [state: string, members: number]>
  deleteGroup(groupId: string): Promise<void>
}

export interface InteropClient {
  /** As in `clients.ts`. */
  readonly name: string
  /** The names that a group agrees on; the first is what it does by itself. */
  readonly assignors: readonly string[]
  /** False when every record has the time at which it was sent. */
  readonly setsTimestamps: boolean
  /** Whether it leaves out all that was aborted. */
  readonly readsCommitted: boolean
  /** Sends to partition 0 of a topic, each batch with a call of its own, one after the other. */
  send(topic: string, batches: readonly (readonly Sent[])[], options: SendOptions): Promise<void>
  /** So many records of partition 0. */
  read(topic: string, count: number, options?: ReadOptions): Promise<Seen[]>
  join(groupId: string, topic: string, assignor: string): Promise<Member>
  /** The same in a process of its own. */
  joinMortal(groupId: string, topic: string, assignor: string): MortalMember
  topics(): Promise<readonly string[]>
  readonly admin?: InteropAdmin
}

/** As the `assignor` of `join`: the KIP-848 protocol, with the coordinator's default assignor. */
export const kip848 = 'KIP-848'

/** Of classic members: enough for a busy machine, and the least that a broker allows by default. */
export const sessionTimeoutMs = 6_000
export const heartbeatIntervalMs = 300
/** A consumer that stops waits for its fetch. */
export const maxWaitMs = 200
