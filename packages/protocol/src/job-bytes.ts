// A job's data that is kept as bytes. Converting large data to base64 and back, and passing that
// through JSON, costs several times as much as storing it.

import { Buffer } from 'node:buffer'
import { assertNotReleased } from '@klamm/base'
import type { JobBytes, JobData } from './jobs.ts'

/** Smaller data is as cheap in base64. */
const minBytes = 1024

class Bytes implements JobBytes {
  readonly bytes: Uint8Array
  readonly length: number

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.length = 4 * Math.ceil(bytes.length / 3)
  }

  toJSON(): string {
    return bufferOf(this.bytes).toString('base64')
  }
}

/** The result may be a view of `bytes`, which must not change or be released while it is in use. */
export function jobDataOf(bytes: Uint8Array): JobData {
  return bytes.length < minBytes ? bufferOf(bytes).toString('base64') : new Bytes(bytes)
}

export function isJobBytes(data: unknown): data is JobBytes {
  return data instanceof Bytes
}

export function bytesOfJobData(data: JobData): Buffer {
  return typeof data === 'string' ? Buffer.from(data, 'base64') : bufferOf(data.bytes)
}

/** For version 1: moves the job's bytes to `data`, and leaves `true` in their place. */
export function detachData(job: { readonly data: JobData | null }, data: Uint8Array[]): object {
  if (!isJobBytes(job.data)) return job
  data.push(bufferOf(job.data.bytes))
  return { ...job, data: true }
}

/**
 * Undoes `detachData` for the parsed jobs of a message, which may be anything. Returns false unless
 * each item of `data` has one job.
 */
export function attachData(jobs: readonly unknown[], data: readonly Uint8Array[]): boolean {
  let count = 0
  for (const job of jobs as readonly ({ data?: unknown } | null | undefined)[]) {
    if (job?.data !== true) continue
    const bytes = data[count++]
    if (bytes === undefined) return false
    job.data = new Bytes(bytes)
  }
  return count === data.length
}

function bufferOf(bytes: Uint8Array): Buffer {
  assertNotReleased(bytes)
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
