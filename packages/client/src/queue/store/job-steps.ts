// The durable steps of one attempt: looks up those that have ended, stores results, and collects
// what the job is going to wait for.

import { type JobStep, jobLimits, type StepWait } from '@klamm/protocol/jobs'
import type { StepEvent } from '../../diagnostics.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { lockLostError } from '../errors.ts'
import {
  checkDuration,
  checkJobOptions,
  checkLabel,
  checkNames,
  unnamedJobOptionNames,
} from '../options.ts'
import { whenPrepared } from '../preparing.ts'
import { queueNameOf } from '../topics.ts'
import type { EndedStep, StepHost, StepRequest } from '../worker/handler-steps.ts'
import type { HeldJob } from './claim-session.ts'
import { base64Of, bytesOf } from './job-format.ts'
import { maxOperationsLength } from './operations.ts'
import type { Store } from './store.ts'
import type { StoreHost } from './store-queue.ts'

const methodOf = { run: 'run', sleep: 'sleep', event: 'waitForEvent', invoke: 'invoke' } as const

export class JobSteps implements StepHost {
  suspend: () => void = () => {}
  /** Runs `work` in the tracing context of the attempt. */
  around: <T>(work: () => T) => T = work => work()
  readonly #store: Store
  readonly #host: StoreHost
  readonly #held: HeldJob
  readonly #known: Map<string, JobStep>
  readonly #waits = new Map<string, StepWait>()
  #waitsLength = 0
  #isClosed = false
  #ended: AbortController | undefined

  constructor(store: Store, host: StoreHost, held: HeldJob) {
    this.#store = store
    this.#host = host
    this.#held = held
    this.#known = new Map(held.job.steps?.map(step => [step.name, step]))
  }

  get waits(): StepWait[] {
    return [...this.#waits.values()]
  }

  /** Aborts when the attempt ends. */
  get ended(): AbortSignal {
    this.#ended ??= new AbortController()
    if (this.#isClosed) this.#ended.abort()
    return this.#ended.signal
  }

  async begin(request: StepRequest): Promise<EndedStep | undefined> {
    const { name, kind } = request
    const { id } = this.#held.job
    // The handler of an attempt that has ended must not start further work.
    if (this.#isClosed) return await new Promise(() => {})
    checkLabel('the name of a step', name)
    const known = this.#known.get(name)
    if (known !== undefined && known.kind !== kind) {
      const problem = `was step.${methodOf[known.kind]} before, and is step.${methodOf[kind]} now`
      throw invalid(`the step ${name} of job ${id} ${problem}; give it a new name`)
    }
    if (known === undefined && this.#known.size >= jobLimits.steps) {
      const message = `job ${id} has reached the limit of ${jobLimits.steps} steps and signals`
      throw new KafkaError('MESSAGE_TOO_LARGE', message)
    }
    if (known?.endedAt !== undefined) {
      return { endedAt: known.endedAt, value: await this.#valueOf(known, request) }
    }
    this.#known.set(name, { name, kind, startedAt: this.#store.context.core.env.clock.wallMs() })
    if (request.kind !== 'run') this.#await(await this.#waitOf(request))
    return undefined
  }

  async save(name: string, result: unknown): Promise<unknown> {
    const { format, operations } = this.#store
    const { job, session } = this.#held
    const bytes = format.values.encode(result, job.id)
    const startedAt = this.#known.get(name)?.startedAt ?? 0
    const step = { name, value: base64Of(bytes), startedAt }
    const isSaved = await operations.run(session.partition, {
      op: 'step',
      claim: job.claim,
      ...step,
    })
    if (!isSaved) throw lockLostError(job.id, `the step ${name} was not stored`)
    this.#known.set(name, { ...step, kind: 'run', endedAt: startedAt })
    return format.values.decode(bytes, job.id)
  }

  trace<T>(name: string, work: () => Promise<T>): Promise<T> {
    const { core, name: queue } = this.#store.context
    const { jobStep } = core.diagnostics
    if (!jobStep.hasSubscribers) return work()
    const { id: jobId } = this.#held.job
    const event: StepEvent = { clientId: core.clientId, queue, jobId, name, around: run => run() }
    return this.around(() => jobStep.tracePromise(() => event.around(work), event))
  }

  close(): void {
    this.#isClosed = true
    this.#ended?.abort()
  }

  #await(wait: StepWait): void {
    this.#waitsLength += JSON.stringify(wait).length
    const limit = maxOperationsLength / 2
    if (this.#waitsLength > limit) {
      const problem = `invokes jobs with more than ${limit} bytes at once, with their data in base64`
      throw new KafkaError('MESSAGE_TOO_LARGE', `job ${this.#held.job.id} ${problem}`)
    }
    this.#waits.set(wait.name, wait)
  }

  async #waitOf(request: Exclude<StepRequest, { kind: 'run' }>): Promise<StepWait> {
    const { name } = request
    if (request.kind === 'sleep') {
      checkDuration('the duration of step.sleep', request.ms)
      return { kind: 'sleep', name, ms: Math.ceil(request.ms) }
    }
    if (request.kind === 'event') {
      checkNames('step.waitForEvent', request.options ?? {}, ['timeout'])
      const ms = request.options?.timeout
      if (ms !== undefined) checkDuration('timeout', ms)
      return { kind: 'event', name, ms: ms && Math.ceil(ms) }
    }
    const { options: opts = {}, data } = request
    checkNames('step.invoke', opts, ['name', ...unnamedJobOptionNames])
    checkJobOptions(opts)
    checkLabel('the name of a job', opts.name ?? name)
    return await this.#host.withStores([request.queue], 'step.invoke', async ([store]) => {
      const { adder, topic } = store as NonNullable<typeof store>
      await adder.whenSerializable({ signal: this.ended })
      const job = adder.prepare({ name: opts.name ?? name, data, opts })
      const headers = await this.around(() => adder.traced(1, async headers => headers))
      return {
        kind: 'invoke',
        name,
        topic,
        partition: adder.partitionOf(job),
        job: { ...job, headers },
      }
    })
  }

  async #valueOf({ value, error, child }: JobStep, request: StepRequest): Promise<unknown> {
    const { id } = this.#held.job
    if (error !== undefined && child !== undefined) {
      const message = `job ${child.id} in queue ${queueNameOf(child.topic)} failed: ${error}`
      throw new KafkaError('ERR_JOB_FAILED', message)
    }
    if (value === undefined) return undefined
    if (request.kind !== 'invoke') return this.#store.format.values.decode(bytesOf(value), id)
    return await this.#host.withStores([request.queue], 'step.invoke', async ([store]) => {
      const prepare = () => store?.results.prepareDecoding(bytesOf(value))
      await whenPrepared(this.#store.context, prepare, { signal: this.ended })
      return store?.results.decode(bytesOf(value), child?.id ?? id)
    })
  }
}
