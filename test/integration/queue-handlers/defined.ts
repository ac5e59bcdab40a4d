// A definition, and its handlers for a worker with threads.

import { Buffer } from 'node:buffer'
import { BroadcastChannel, isMainThread } from 'node:worker_threads'
import { DelayedError, defineMiddleware, defineQueue, RetryAfterError } from '@klamm/client/queue'
import { z } from 'zod'

const url = z.instanceof(URL)
const expired = new Set<number>()
export const failures: object[] = []

export const pages = defineQueue('pages', {
  attempts: 2,
  backoff: { type: 'fixed', delay: '1h' },
  serializer: {
    serialize: value => Buffer.from(JSON.stringify(value)).reverse(),
    deserialize: bytes => JSON.parse(Buffer.from(bytes).reverse().toString()),
  },
  state: z.string().transform(text => new RegExp(text)),
  output: url,
  jobs: {
    visit: { data: z.object({ url, pattern: z.string().transform(text => new RegExp(text)) }) },
    echo: { data: url, result: url, options: { attempts: 9 } },
    flaky: { data: z.int().refine(n => !expired.has(n)) },
    keyed: { data: z.object({}).transform(() => ({ key: 'key' })) },
    wrong: { result: z.int() },
    later: { data: z.date(), options: { attempts: 1 } },
  },
  onFailure: ({ data }, { message }) => failures.push({ data, message }),
})

const noting = defineMiddleware(async (job, _context, next) => {
  const outcome = await next({ where: `${job.queueName} ${isMainThread}` })
  // The runs of one job may be in different threads.
  const channel = new BroadcastChannel(`outcomes of ${job.name}`)
  channel.postMessage(outcome.status)
  channel.close()
  return outcome
})

export default pages.threadHandler(
  {
    async visit(job, { step, state, where }) {
      const echo = await step.invoke('echo', pages.jobs.echo, job.data.url)
      const before = state.value?.source
      await job.write(echo)
      state.set(job.data.pattern.source)
      return { echo, where, before }
    },
    echo: job => new URL(`${job.opts?.attempts}`, job.data.href),
    async flaky(job, { step }) {
      expired.add(job.data)
      if (!job.isLastAttempt) throw new RetryAfterError('1ms')
      await step.run('a', () => 1)
      return job.isLastAttempt
    },
    keyed: job => job.data.key,
    wrong: () => 0.5,
    async later(job, { step }) {
      let isFirstRun = false
      await step.run('first', () => {
        isFirstRun = true
      })
      if (isFirstRun) throw new DelayedError('1ms')
      process.exit(job.attemptsMade + 7)
    },
  },
  { use: [noting] },
)
