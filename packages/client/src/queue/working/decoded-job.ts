// Builds the `job` that a handler gets.

import { eventFields, headersField, noHeaders } from '../payloads/job-headers.ts'
import type { JobMethods } from '../steps/step-host.ts'
import type { HeldJob } from '../store/claim-session.ts'
import { bytesOf, type JobFormat } from '../store/job-format.ts'
import type { Job } from '../types/types.ts'

/** `methods` is called for each use, because a handler's steps replace them. */
export function decodeJob<Data, Result>(
  format: JobFormat<Data, Result>,
  queueName: string,
  held: Pick<HeldJob, 'job' | 'data'>,
  methods: () => JobMethods,
): Job<Data> {
  const { job: claimed } = held
  const { id, name, attemptsMade, timestamp } = claimed
  return {
    id,
    name,
    data: held.data ? (held.data() as Data) : format.data.decode(bytesOf(claimed.data), id),
    headers: headersField(claimed.headers)?.headers ?? noHeaders,
    ...eventFields(claimed),
    ...format.ruleFields(claimed.rules, claimed),
    attemptsMade: claimed.attemptsBefore ?? attemptsMade,
    isLastAttempt: claimed.isLastAttempt === true,
    queueName,
    timestamp,
    updateProgress: progress => methods().updateProgress(progress),
    log: text => methods().log(text),
    write: value => methods().write(value),
    dependencies: () => methods().dependencies(),
  }
}
