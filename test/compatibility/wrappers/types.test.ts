// Programs that wrap a definition, or take their types from it. The compiler checks this file.

import {
  type DefineQueueOptions,
  defineMiddleware,
  defineQueue,
  type HandlerOf,
  type Job,
  type JobOf,
  type JobSchemas,
  type JobsIn,
  type QueueDefinition,
  typed,
} from '@klamm/client/queue'
import { expectTypeOf, test } from 'vitest'

const jobs = { welcome: { data: typed<{ to: string }>(), result: typed<number>() }, search: {} }
const mail = defineQueue('mail', { jobs })
type Handlers = Parameters<typeof mail.worker>[0]
type Options = NonNullable<Parameters<typeof mail.worker>[1]>

function compiles(name: string, code: (...args: never[]) => unknown): void {
  test(name, () => void expectTypeOf(code).toBeFunction())
}

compiles('a wrapper passes on the arguments of add', async () => {
  const plain = (...args: Parameters<typeof mail.add>) => mail.add(...args)
  const generic = <N extends keyof typeof jobs>(...args: Parameters<typeof mail.add<N>>) =>
    mail.add(...args)
  const logged: typeof mail.add = (name, ...rest) => mail.add(name, ...rest)
  const job = await generic('welcome', { to: 'a' }, { delay: '1s' })
  expectTypeOf(await job.waitUntilFinished()).toEqualTypeOf<number>()
  // @ts-expect-error: a wrong field
  await generic('welcome', { too: 'a' })
  return [plain, logged, generic('search')]
})

compiles('handlers get a running job, and take any job', (job: Job<{ to: string }>, no: never) => {
  const named = (running: Omit<JobOf<typeof mail>, 'name'>) => running.queueName
  const handlers: Handlers = {
    welcome: ({ queueName, data }) => queueName.length + data.to.length,
    search: named,
  }
  const options: Options = { use: [(each, _, next) => next({ n: each.queueName.length })] }
  const welcome: HandlerOf<typeof mail.jobs.welcome> = handlers.welcome
  // @ts-expect-error: the job of another handler
  handlers.search(job, no)
  return [
    ...[handlers.welcome(job, no), options.use?.[0]?.(job, no, no)],
    ...[mail.worker(handlers, options), mail.threadHandler(handlers)],
    mail.worker({ welcome, search: each => each.isLastAttempt satisfies boolean }),
    (each: Parameters<typeof defineMiddleware>[0]) => [each(job, no, no), defineMiddleware(each)],
    (each: Parameters<Handlers['welcome']>[0]) => each.queueName.length,
  ]
})

compiles('a decorator passes on the arguments of worker', (): typeof mail.worker => {
  return (...args) => mail.worker(...args)
})

compiles('one handler serves jobs with any names', (all: Record<string, JobSchemas>) => [
  defineQueue('phone', { jobs: { call: {} } }).worker(job => job.name satisfies 'call'),
  defineQueue('phone', { jobs: { call: {} } }).worker({ call: job => job.id }),
  defineQueue('any', { jobs: all }).worker(job => job.id),
])

compiles('a wrapper of defineQueue need not know the option defaults', () => {
  const define = <Jobs extends Record<string, JobSchemas>, Replay extends 'exact' | undefined>(
    options: DefineQueueOptions<Jobs, undefined, undefined, Replay>,
  ): QueueDefinition<JobsIn<Jobs, Replay>> => defineQueue('a', options)
  const plain = <Jobs extends Record<string, JobSchemas>>(
    options: DefineQueueOptions<Jobs>,
  ): QueueDefinition<Jobs> => defineQueue('a', options)
  return [define, plain]
})

compiles('with the new defaults, the value of a step keeps its types', (maybe?: '0.7') => [
  defineQueue('a', { defaults: '0.7', jobs: { a: {} } }).worker({
    a: async (_, { step }) => (await step.run('at', () => new Date())) satisfies Date,
  }),
  defineQueue('a', { defaults: '0.7', replay: 'exact', jobs }).worker(
    async (_, { step }) => (await step.run('at', () => new Date())) satisfies Date,
  ),
  defineQueue('a', { defaults: maybe, jobs }).worker(
    async (_, { step }) => (await step.run('at', () => new Date())) satisfies Date,
  ),
])
