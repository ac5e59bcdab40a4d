// The operations that wait for queues and jobs.

import type { JobState } from '@klamm/client'
import { z } from 'zod'
import { action, name, type Operation, operation, timeoutMs } from './operation.ts'

const state = z.enum([
  'waiting',
  'active',
  'delayed',
  'blocked',
  'suspended',
  'completed',
  'dead',
  'cancelled',
] satisfies JobState[])

const waitForIdle = action({
  name: 'waitForIdle',
  method: 'post',
  path: '/wait/idle',
  summary: 'Returns when a queue has no waiting or active jobs.',
  body: z.strictObject({ queue: name, timeoutMs }),
  isWait: true,
  run: ({ helpers, signal }, { queue, timeoutMs }) =>
    helpers.waitForIdle(queue, { timeoutMs, signal }),
})

const waitForJob = operation({
  name: 'waitForJob',
  method: 'post',
  path: '/wait/job',
  summary: 'Returns a job when it is in a state.',
  body: z.strictObject({ queue: name, jobId: name, state, timeoutMs }),
  result: z.object({
    id: z.string(),
    name: z.string(),
    state,
    data: z.unknown().optional(),
    result: z.unknown().optional(),
    error: z.string().optional().describe('Of the last failed attempt, or why the job is dead.'),
  }),
  isWait: true,
  async run({ helpers, signal }, { queue, jobId, state, timeoutMs }) {
    const job = await helpers.waitForJob(queue, jobId, state, { timeoutMs, signal })
    const { id, name, data, result, error } = job
    return { id, name, state: job.state, data, result, error }
  },
})

export const queueOperations: readonly Operation[] = [waitForIdle, waitForJob]
