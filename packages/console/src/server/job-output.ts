// The output of a job, as its page shows it.

import { KafkaError } from '@klamm/client'
import type { JobOutput } from '../api/jobs.ts'
import type { JobData } from '../api/queues.ts'
import { shownValue } from '../api/shown-value.ts'
import type { OpenQueue } from './open-queue.ts'

/** The page asks again every few seconds. */
const maxShown = { values: 20_000, length: 256 * 1024, parts: 100 }

export async function outputOf(queue: OpenQueue, id: string): Promise<JobOutput> {
  const parts = new Map<string, { attempt: number; step: string | null; text: string }>()
  let [count, length, isTruncated] = [0, 0, false]
  try {
    for await (const { attempt, step = null, value } of queue.output(id, { follow: false })) {
      const key = JSON.stringify([attempt, step])
      const isFull = count++ === maxShown.values || length >= maxShown.length
      if (isFull || (parts.size === maxShown.parts && !parts.has(key))) {
        isTruncated = true
        break
      }
      const part = parts.getOrInsert(key, { attempt, step, text: '' })
      part.text += textOf(value)
      length += value.text.length
      isTruncated ||= value.isTruncated
    }
  } catch (error) {
    // The job may have been removed meanwhile.
    if (!(KafkaError.is(error) && error.code === 'ERR_JOB_NOT_FOUND')) throw error
  }
  return { parts: [...parts.values()], isTruncated }
}

function textOf({ text }: JobData): string {
  try {
    return text.startsWith('"') ? (JSON.parse(text) as string) : `${shownValue(text).text}\n`
  } catch {
    return `${text}\n`
  }
}
