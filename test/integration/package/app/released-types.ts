// Uses of queues, flows and steps that compile with the declarations of 0.3.0, and so must with
// today's. Nothing here is called. tsconfig.json excludes it, because the source has private fields
// that the declarations do not.

import {
  type AddedFlow,
  type AddedJob,
  type FlowJob,
  type Job,
  type JobHandler,
  json,
  type Kafka,
  type Queue,
  type QueueOptions,
  type QueueReference,
  type Serde,
  type Steps,
  type Worker,
} from 'klamm'

type Input = { to: string; copies?: number }
type Output = { to: string; copies: number }
interface Mail {
  readonly to: string
  readonly kind?: 'news' | 'bill'
}

declare const kafka: Kafka
declare const step: Steps
/** What `json(schema)` returns for a schema with a default. */
declare const withDefault: Serde<Input, Output>
/** The same for a schema that coerces or preprocesses. */
declare const coerced: Serde<unknown, number>
declare const mail: Queue<Mail, number>
declare const byKind: { mail: Queue<Mail>; count: Queue<number> }
declare const names: string[]

const same = <D, R>(queue: Queue<D, R>): Queue<D, R> => queue
const work = <D, R>(queue: Queue<D, R>, handler: JobHandler<D, R>): Worker<D, R> =>
  queue.worker(handler)
const open = <D, R>(options: QueueOptions<D, R>): Promise<Queue<D, R>> => kafka.queue('a', options)
type DataOf<Q> = Q extends Queue<infer D, infer _> ? D : never

export async function schemas(): Promise<unknown> {
  const queue = await kafka.queue('a', { data: withDefault })
  const both = await kafka.queue('a', { data: withDefault, result: withDefault })
  const asInput: Queue<Input> = queue
  const bothAsInput: Queue<Input, Input> = both
  const annotated: Queue<Input> = await kafka.queue('a', { data: withDefault })
  const explicit: Queue<Input, void> = await kafka.queue<Input, void>('a', { data: withDefault })
  const output = await kafka.queue<Output>('a', { data: withDefault })
  output.worker(job => job.data.copies + 1)
  const worker: Worker<Input> = queue.worker((job: Job<Input>) => job.data.to)
  const added: AddedJob<Input> = await both.add('a', { to: 'ada' })
  await same(queue).add('a', { to: 'ada' })
  work(queue, job => job.data.to)
  await (await open({ data: withDefault })).add('a', { to: 'ada' })
  const data: DataOf<typeof queue> = { to: 'ada' }
  const any: Queue<unknown, unknown> = await kafka.queue('a', { data: coerced })
  const numbers: Queue<number> = await kafka.queue<number>('a', { data: coerced })
  const all: Pick<Queue, 'name' | 'close'>[] = [queue, both, mail]
  const plain: Queue<Mail> = await kafka.queue('a', { data: json<Mail>() })
  const inferred: Queue<Mail, number> = await kafka.queue('a')
  let later = queue
  later = await kafka.queue('b', { data: withDefault })
  const queues = [asInput, bothAsInput, annotated, explicit, any, numbers, plain]
  return [queues, inferred, later, all, worker, added, data]
}

export async function flows(reference: QueueReference, flag: boolean): Promise<unknown> {
  const listed: FlowJob[] = []
  for (const ref of names) listed.push({ ref, queue: mail, data: { to: ref }, dependsOn: names })
  const flow: AddedFlow = await kafka.addFlow(listed)
  const parts = names.map((to, i) => ({ ref: `part-${i}`, queue: mail, data: { to } }))
  const last = { ref: 'last', queue: 'pages', dependsOn: parts.map(({ ref }) => ref) }
  await (await kafka.addFlow([...parts, last])).jobs['part-1']?.waitUntilFinished()
  const spread = await kafka.addFlow([
    ...names.map((to, i) => ({ ref: `part-${i}`, queue: mail, data: { to } })),
    { ref: 'last', queue: { name: 'pages' }, data: 1, dependsOn: ['part-0'] },
  ])
  await spread.jobs.last?.waitUntilFinished()
  const some = await kafka.addFlow([
    { ref: 'a', queue: reference, data: 1, opts: { priority: 'high' } },
    ...(flag ? [{ ref: 'b', queue: mail, data: { to: 'ada' } }] : []),
    { ref: 'c', queue: flag ? mail : 'a', dependsOn: flag ? ['a', 'b'] : ['a'] },
  ])
  const known: AddedFlow<'a' | 'b'> = await kafka.addFlow([
    { ref: 'a', queue: mail, data: { to: 'ada', kind: 'news' } },
    { ref: 'b', queue: mail, dependsOn: ['a'], onDependencyFailure: 'run' },
  ])
  const inVariable = [
    { ref: 'a', queue: mail, data: { to: 'ada', kind: 'news' } },
    { ref: 'b', queue: 'pages', dependsOn: ['a'] },
  ]
  await kafka.addFlow(inVariable)
  await kafka.addFlow([{ ref: 'a', queue: mail, data: { to: 'ada' } }] as const)
  await kafka.addFlow<'a' | 'b'>([{ ref: 'a', queue: mail, dependsOn: names }])
  await kafka.addFlow<string>(listed)
  await kafka.addFlow([])
  const byName: Record<string, Queue> = {}
  await kafka.addFlow(Object.entries(byName).map(([ref, queue]) => ({ ref, queue, data: ref })))
  const argument: Parameters<Kafka['addFlow']>[0] = listed
  const result: Awaited<ReturnType<Kafka['addFlow']>> = flow
  return [some, known, await kafka.addFlow(argument), result]
}

export const wrappers = {
  flow: <R extends string>(jobs: readonly FlowJob<R>[]): Promise<AddedFlow<R>> =>
    kafka.addFlow(jobs),
  explicitFlow: <R extends string>(jobs: FlowJob<R>[]) => kafka.addFlow<R>(jobs),
  ownJobs: <J extends FlowJob>(jobs: J[]) => kafka.addFlow(jobs),
  ref: <R extends string>(ref: R) => kafka.addFlow([{ ref, queue: mail, data: { to: ref } }]),
  one: <D, R>(queue: Queue<D, R>, data: D) => kafka.addFlow([{ ref: 'a', queue, data }]),
  many: <D>(queue: Queue<D>, all: D[]) =>
    kafka.addFlow(all.map((data, i) => ({ ref: `${i}`, queue, data }))),
  anyQueue: <Q extends Queue>(queue: Q) => kafka.addFlow([{ ref: 'a', queue, data: 1 }]),
  invoke: <D, R>(queue: Queue<D, R>, data: D): Promise<R> => step.invoke('a', queue, data),
  explicitInvoke: <D, R>(queue: Queue<D, R>, data: D) => step.invoke<R>('a', queue, data),
  invokeAny: <Q extends Queue>(queue: Q, data: unknown) => step.invoke('a', queue, data),
  invokeMail: <Q extends Queue<Mail, number>>(queue: Q): Promise<number> =>
    step.invoke('a', queue, { to: 'ada' }),
  invokeByKey: <K extends keyof typeof byKind>(kind: K, data: Mail | number) =>
    step.invoke('a', byKind[kind], data),
  flowByKey: (kind: keyof typeof byKind, data: Mail | number) =>
    kafka.addFlow([{ ref: kind, queue: byKind[kind], data }]),
  invokeReference: <Q extends QueueReference>(queue: Q) => step.invoke('a', queue, 1),
  run: <T>(name: string, call: () => Promise<T>): Promise<T> => step.run(name, call),
  explicitRun: <T>(call: () => T): Promise<T> => step.run<T>('a', call),
  wait: <T>(name: string): Promise<T | undefined> => step.waitForEvent<T>(name),
}

export async function steps(reference: QueueReference): Promise<unknown> {
  const texts: string[] = [
    await step.invoke('a', 'labels', 1),
    await step.invoke('a', { name: 'labels' }, { any: 1 }),
    await step.invoke('a', reference, 1),
    await step.invoke<string>('a', mail, { to: 'ada' }),
    await step.run<string>('a', async () => 'a'),
  ]
  const given: Mail = await step.run('a', () => ({ to: 'ada', kind: 'news' }))
  const event: Mail | undefined = await step.waitForEvent('a')
  const explicit: Mail | undefined = await step.waitForEvent<Mail>('a', { timeout: 1 })
  const fake: Pick<Steps, 'invoke' | 'waitForEvent'> = {
    invoke: async <T>() => undefined as T,
    waitForEvent: async () => undefined,
  }
  return [texts, given, event, explicit, fake]
}
