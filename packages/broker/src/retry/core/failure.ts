// The ways in which an attempt at a job, or the delivery of a record, can fail.

/**
 * - `released`: the consumer reported a failure, and another attempt may follow.
 * - `rejected`: it reported that no attempt can succeed.
 * - `expired`: it did not renew its lock in time.
 * - `disconnected`: its connection or session ended.
 */
export type Failure = 'released' | 'rejected' | 'expired' | 'disconnected'
