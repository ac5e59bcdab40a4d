// Mistakes that a queue accepts, and reports in its log or in an error.

import { defineQueue, defineTopic } from '@klamm/client/queue'
import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { SimLogger } from '../../../../packages/sim/src/logger.ts'
import { onStore } from '../world.ts'

const [jobs, events] = [{ a: {} }, { a: z.void() }]

function warnings(): () => string[] {
  const warn = vi.spyOn(SimLogger.prototype, 'warn')
  onTestFinished(() => warn.mockRestore())
  return () => warn.mock.calls.map(([message]) => message)
}

test(
  'a number that is probably not in ms is shown in words, once',
  onStore(async client => {
    const logged = warnings()
    await defineQueue('meant', { client, jobs, retention: '5s', history: { age: 60_000 } }).open()
    await defineQueue('a', { client, jobs, deadLetterRetention: 14 }).open()
    await defineTopic('t', { client, events, retention: 30 }).open()
    const queue = await client.queue('b', { history: { age: 3600 } })
    for (const jobId of 'xy')
      await queue.add('a', 1, { jobId, runAt: 1_800_000_000, dedupFor: 300 })
    expect(logged().map(line => line.split(/[,;]/)[0])).toEqual([
      'deadLetterRetention: 14 means 14 milliseconds',
      'retention: 30 means 30 milliseconds',
      'history.age: 3600 means 3.6 seconds',
      'runAt: 1800000000 means a time in 1970',
      'dedupFor: 300 means 300 milliseconds',
    ])
  }),
)

test(
  'a second subscribe is a warning, except in development',
  onStore(async client => {
    const logged = warnings()
    onTestFinished(() => void vi.unstubAllEnvs())
    const topic = defineTopic('t', { client, events })
    for (const mode of ['production', 'development', 'production']) {
      vi.stubEnv('NODE_ENV', mode)
      await topic.subscribe('s', () => {})
    }
    expect(logged()).toEqual([expect.stringContaining('has replaced the earlier one')])
  }),
)

test(
  'each error of dead jobs is logged, and waits get its fields',
  onStore(async client => {
    const logged = warnings()
    const queue = await client.queue('q', { attempts: 1 })
    queue.worker(({ id, name }) => {
      throw Object.assign(new Error(`${name} for ${id}`), { code: name })
    })
    for (const code of 'AABAB') {
      const { id } = await queue.add(code, 1, { delay: 100 })
      const failure = { code: 'ERR_JOB_FAILED', cause: { code } }
      // The second wait begins after the job's end.
      for (const _ of 'xy') await expect(queue.waitUntilFinished(id)).rejects.toMatchObject(failure)
    }
    expect(logged()).toHaveLength(2)
  }),
)

test(
  'a timeout names the reason why no job starts',
  onStore(async client => {
    const queue = await client.queue('q')
    const job = await queue.add('a', 1, { delay: '1h' })
    const wait = () => expect(job.waitUntilFinished({ timeoutMs: 2_000 })).rejects
    await wait().toThrow('no worker')
    queue.worker(() => {})
    await wait().toThrow('may still run')
    await queue.pause()
    await wait().toThrow('is paused')
  }),
)
