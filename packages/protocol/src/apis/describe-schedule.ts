// DescribeSchedule (key 10000, Klamm only): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  bytes,
  int8,
  int16,
  int32,
  int64,
  int64Clamped,
  type Message,
  nullableBytes,
  nullableString,
  string,
  struct,
} from '../schema.ts'

/** The lists that DescribeSchedule can page through. */
export const scheduleLists = {
  /** Jobs and cron schedules that are waiting for their due time. */
  waiting: 0,
  /** Cron schedules only. */
  cron: 1,
  /**
   * Due jobs that cannot be written to their target topic, for example because the topic does not
   * exist.
   */
  blocked: 2,
} as const

/**
 * A pagination cursor: a position in one of the `scheduleLists`, which are sorted by due time and
 * then by offset. Both fields are -1 if there is no position.
 */
const position = { dueMs: int64Clamped({ default: -1 }), offset: int64Clamped({ default: -1 }) }

/**
 * Describes partitions of a schedule topic, which stores delayed jobs and cron schedules. Sent to
 * the partition leader. Reading the counts requires Describe permission on the topic, and reading
 * the entries requires Read permission.
 */
export const DescribeSchedule = apiSchema({
  name: 'DescribeSchedule',
  versions: [0, 0],
  request: {
    topic: string(),
    /** One of `scheduleLists`. */
    list: int8(),
    partitions: array({
      partitionIndex: int32(),
      /**
       * The maximum number of entries of `list` to return; 0 requests none. The broker may return
       * fewer.
       */
      maxEntries: int32(),
      /** Where the page starts: the `next` field of the previous response. */
      from: struct(position),
      /**
       * The ids of specific jobs or cron schedules to look up. If any ids are given, the response
       * contains those entries instead of a page of the list.
       */
      ids: array(bytes()),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    partitions: array({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: nullableString(),
      /**
       * The number of delayed jobs and cron schedules, including blocked jobs (those that are due
       * but cannot be written to their target topic).
       */
      count: int64(),
      cronCount: int64(),
      blockedCount: int64(),
      /** The earliest due time in the `waiting` list; -1 if the list is empty. */
      nextDueMs: int64({ default: -1 }),
      entries: array({
        id: bytes(),
        offset: int64(),
        dueMs: int64(),
        /** Why the job cannot be written to its target topic; null unless the job is blocked. */
        blockedReason: nullableString(),
        value: bytes(),
        headers: array({ key: string(), value: nullableBytes() }),
      }),
      /** Where the next page starts, if there is one. */
      next: struct(position),
      /** The offset of the oldest record of due jobs that are on their way to their target. */
      firstMoveOffset: int64({ default: -1, tag: 0 }),
      /** To a job store: its inbox is empty, and the leader will announce the next record. */
      isIdle: bool({ default: false, tag: 1 }),
    }),
  },
})

export interface DescribeScheduleRequest extends Message<typeof DescribeSchedule.request> {}
export interface DescribeScheduleResponse extends Message<typeof DescribeSchedule.response> {}
