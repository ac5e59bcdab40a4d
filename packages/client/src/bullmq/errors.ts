// The errors that BullMQ and its users expect of a backend. Programs compare their texts and codes.

import { Buffer } from 'node:buffer'
import type { BullmqDenial } from '@klamm/protocol/bullmq'
import { jobLimits } from '@klamm/protocol/jobs'
import { KafkaError } from '../errors.ts'

/** The names that BullMQ's messages have for the command and for what it was about. */
export interface Subject {
  readonly command: string
  readonly id?: string | undefined
  readonly state?: string | undefined
  readonly parentKey?: string | undefined
}

type Denied = BullmqDenial['denied']

const noIteration = 'Cannot create job scheduler iteration'

const errors: Readonly<Record<Denied, readonly [code: number, text: (of: Subject) => string]>> = {
  noJob: [-1, ({ id }) => `Missing key for job ${id}.`],
  noLock: [-2, ({ id }) => `Missing lock for job ${id}.`],
  otherState: [-3, ({ id, state }) => `Job ${id} is not in the ${state} state.`],
  pendingChildren: [-4, ({ id }) => `Job ${id} has pending dependencies.`],
  noParent: [-5, ({ parentKey }) => `Missing key for parent job ${parentKey}.`],
  otherLock: [-6, ({ id }) => `Lock mismatch for job ${id}. Cmd`],
  otherParent: [-7, ({ parentKey }) => `The parent job ${parentKey} cannot be replaced.`],
  schedulerJob: [
    -8,
    ({ id }) => `Job ${id} belongs to a job scheduler and cannot be removed directly.`,
  ],
  failedChildren: [
    -9,
    ({ id }) => `Cannot complete job ${id} because it has at least one failed child.`,
  ],
  idTaken: [-10, () => `${noIteration} - job ID already exists.`],
  slotsTaken: [-11, () => `${noIteration} - current and next time slots already have jobs.`],
  notPaused: [0, () => 'Cannot obliterate non-paused queue'],
  activeJobs: [0, () => 'Cannot obliterate queue with active jobs'],
}

export function isDenial(result: unknown): result is BullmqDenial {
  return typeof result === 'object' && result !== null && 'denied' in result
}

export function codeOf({ denied }: BullmqDenial): number {
  return errors[denied][0]
}

export function deniedError({ denied }: BullmqDenial, subject: Subject): Error {
  const [code, text] = errors[denied]
  if (code === 0) return new Error(text(subject))
  const from = denied === 'otherLock' ? ` from ${subject.state}` : ''
  const error = Object.assign(new Error(`${text(subject)} ${subject.command}${from}`), { code })
  // BullMQ does not retry a job after an error with this name.
  if (denied === 'failedChildren') error.name = 'UnrecoverableError'
  return error
}

/** The processor has done its work, so the error has the name that ends BullMQ's retries. */
export function resultTooLarge(json: string, cause: unknown): Error {
  const message =
    `the job's result has ${Buffer.byteLength(json)} bytes, but the limit is ` +
    `${jobLimits.payloadBytes}; store it elsewhere, and return a reference`
  const error = new KafkaError('MESSAGE_TOO_LARGE', message, { cause })
  return Object.assign(error, { name: 'UnrecoverableError' })
}

/** BullMQ knows a closed connection by this text. */
export function closedConnection(): Error {
  return new Error('Connection is closed.')
}

/** After an error with this code, a worker pauses and tries the same call again. */
export function asOutage(cause: Error): Error {
  return Object.assign(new Error(cause.message, { cause }), { code: 'ECONNREFUSED' })
}
