// Runs a failure job: reads the dead job out of it, and calls the worker's `onFailure` handler.

import { Buffer } from 'node:buffer'
import { present } from '@klamm/base'
import { type ClaimedJob, deathHeader, failureJobName, type JobDeath } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { unknownJobDelayMs } from '../common/limits.ts'
import type { Failed } from '../definitions/definitions.ts'
import { asError } from '../errors/thrown.ts'
import type { JobMethods } from '../steps/step-host.ts'
import { restoreError } from '../steps/stored-errors.ts'
import type { HeldJob } from '../store/claim-session.ts'
import type { Store } from '../store/store.ts'
import type { ErrorList } from '../types/replay-types.ts'
import { decodeJob } from './decoded-job.ts'
import type { Runner } from './job-run.ts'
import type { WorkerParts } from './job-source.ts'

export function isFailureJob(job: ClaimedJob): boolean {
  return job.name === failureJobName && deathText(job) !== undefined
}

function deathText({ headers }: ClaimedJob): string | undefined {
  return headers?.findLast(([name]) => name === deathHeader)?.[1] ?? undefined
}

/** It always runs in the worker's own thread, and alone. */
export function failureRunner<Data, Result>(
  { format, context }: Store<Data, Result>,
  { onFailure }: WorkerParts<Data, Result>,
  held: HeldJob,
): Runner<Data, Result> {
  return async run => {
    if (onFailure === undefined) {
      // Only a leader of an earlier release gives it to this worker.
      const error = invalid(`job ${held.job.id} waits for a worker with onFailure`)
      run.release(error, unknownJobDelayMs)
      throw error
    }
    const text = present(deathText(held.job), 'a failure job has the header of a death')
    const death = JSON.parse(Buffer.from(text, 'base64').toString()) as JobDeath
    const { id, name, rules, timestamp, attemptsMade, isLate, failedAt } = death
    const dead = { ...held.job, id, name, rules, timestamp, attemptsMade, isLate }
    const decoded = (data: HeldJob['data']): Failed['job'] => {
      const source = data ? { job: dead, data } : { job: dead }
      return decodeJob(format, context.name, source, () => run.job as JobMethods)
    }
    let read: Pick<Failed, 'job' | 'undecodable'>
    try {
      read = { job: decoded(held.data) }
    } catch (error) {
      read = { job: decoded(() => undefined), undecodable: asError(error) }
    }
    // The leader ends the wait for another schema with a failed attempt.
    const mayWait = held.job.attemptsMade === 0 && !death.isInvalid && name !== ''
    const failed = { ...read, failedAt, mayWait, error: errorOf(death, onFailure.errors) }
    run.started()
    await onFailure.call(failed, run.context)
    return undefined as Result
  }
}

function errorOf(
  { error: message, stack, thrown }: JobDeath,
  errors: ErrorList | undefined,
): Error {
  const error = thrown === undefined ? new Error(message) : asError(restoreError(thrown, errors))
  return Object.assign(error, { stack: stack ?? `Error: ${message}` })
}
