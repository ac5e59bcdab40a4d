// The calls that BullMQ's classes make on a backend. The classes themselves use real timers, so
// they cannot run in a simulation.

import type { Env } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { klammBackend } from '@klamm/client/bullmq'
import type { JobJson, JobsOptions, WorkerOptions } from 'bullmq'
import type { KlammBackend } from '../../../packages/client/src/bullmq/backend.ts'

export interface FlowJob {
  readonly queue: string
  readonly id: string
  readonly data?: unknown
  readonly opts?: JobsOptions
  readonly children?: readonly FlowJob[]
}

const failureRules = {
  failParentOnFailure: 'fpof',
  continueParentOnFailure: 'cpof',
  ignoreDependencyOnFailure: 'idof',
  removeDependencyOnFailure: 'rdof',
} as const
export type FailureRule = keyof typeof failureRules

export function ruleOf(opts: JobsOptions): FailureRule | undefined {
  return (Object.keys(failureRules) as FailureRule[]).find(each => opts[each])
}

/** One process of an application. */
export class Application {
  readonly env: Env
  readonly kafka: Kafka
  readonly #factory: ReturnType<typeof klammBackend>

  constructor(env: Env, brokerIds: readonly number[]) {
    this.env = env
    const brokers = brokerIds.map(id => `broker-${id}:9092`)
    this.kafka = new Kafka({ brokers, env, requestTimeoutMs: 3_000 })
    this.#factory = klammBackend(this.kafka)
  }

  get now(): number {
    return Math.floor(this.env.clock.wallMs())
  }

  /** The backend of a `Queue` or a `QueueEvents`; without a name, that of a `FlowProducer`. */
  open(name = ''): KlammBackend {
    return this.#listened(this.#factory(name, { connection: {} }))
  }

  worker(name: string, options: Partial<WorkerOptions> = {}): KlammBackend {
    const given = { connection: {}, ...options }
    return this.#listened(this.#factory(name, given, { withBlockingConnection: true }))
  }

  /** Data that is a string is also the job's name. */
  add(queue: KlammBackend, data: unknown, opts: JobsOptions = {}): Promise<string> {
    return queue.addJob(this.#jsonOf(data, opts), opts.jobId as string)
  }

  async addFlow(producer: KlammBackend, roots: readonly FlowJob[]): Promise<(string | number)[]> {
    const entries: Parameters<KlammBackend['addFlow']>[0] = []
    const collect = ({ queue, id, data, opts = {}, children = [] }: FlowJob): void => {
      const parentKeyOpts = { addToWaitingChildren: children.length > 0 }
      const jobData = this.#jsonOf(data, opts)
      entries.push({ prefix: 'bull', queueName: queue, jobId: id, jobData, parentKeyOpts })
      const parent = { id, queue: `bull:${queue}` }
      for (const child of children) collect({ ...child, opts: { ...child.opts, parent } })
    }
    roots.forEach(collect)
    return (await producer.addFlow(entries)).map(([, result]) => result)
  }

  #jsonOf(data: unknown, opts: JobsOptions): JobJson {
    const name = typeof data === 'string' ? data : 'job'
    const json = { name, data: JSON.stringify(data ?? {}), opts, timestamp: this.now }
    if (opts.parent === undefined) return json as JobJson
    const [{ id, queue: queueKey }, rule] = [opts.parent, ruleOf(opts)]
    const parent = { id, queueKey, ...(rule && { [failureRules[rule]]: true }) }
    return { ...json, parent, parentKey: `${queueKey}:${id}` } as JobJson
  }

  #listened(backend: unknown): KlammBackend {
    return (backend as KlammBackend).on('error', () => {})
  }
}

export async function claim(worker: KlammBackend, token: string): Promise<JobJson | undefined> {
  return ((await worker.moveToActive(token))[0] as JobJson | null) ?? undefined
}

export async function obliterate(queue: KlammBackend): Promise<void> {
  await queue.pause(true)
  while (await queue.obliterate({ force: true, count: 1_000 }));
}
