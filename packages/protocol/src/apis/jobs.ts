// AlterJobs (key 10002), ClaimJobs (10003) and DescribeJobs (10004), Klamm only: requests to the
// leader of a job store's partition. Their bodies are JSON, with the types in jobs.ts.
//
// Version 1 of AlterJobs and ClaimJobs has the field `data`, for large jobs. The job of an `add`,
// or one of a response's `jobs`, has `true` as its data if that is the next item of this field.

import {
  apiSchema,
  array,
  bytes,
  int16,
  int32,
  type Message,
  nullableString,
  string,
} from '../schema.ts'

const messages = {
  versions: [0, 1],
  request: {
    topic: string(),
    partitionIndex: int32(),
    body: bytes(),
    data: array(bytes(), { since: 1 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    /**
     * After a retriable error the request may still have taken effect. INVALID_TOPIC_EXCEPTION
     * means that the topic is not a job store, as far as this broker knows.
     */
    errorCode: int16(),
    errorMessage: nullableString(),
    /** The topic's partitions, so that clients notice new ones; 0 after an error. */
    partitionCount: int32(),
    /** Empty after an error. */
    body: bytes(),
    data: array(bytes(), { since: 1 }),
  },
} as const

/** `AlterJobsBody`, answered with `AlterJobsResult`. */
export const AlterJobs = apiSchema({ name: 'AlterJobs', ...messages })

/** `ClaimJobsBody`, answered with `ClaimJobsResult`. */
export const ClaimJobs = apiSchema({ name: 'ClaimJobs', ...messages })

/** A `JobQuery`, answered with its result in `JobQueries`. */
export const DescribeJobs = apiSchema({
  name: 'DescribeJobs',
  ...messages,
  versions: [0, 0],
})

export interface JobsRequest extends Message<typeof AlterJobs.request> {}
export interface JobsResponse extends Message<typeof AlterJobs.response> {}
