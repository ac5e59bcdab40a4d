// The methods of a definition and of its jobs that apply a job's schemas.

import { invalid } from '../errors.ts'
import { formatKind } from '../option-checks.ts'
import { jobLink } from '../queue/definitions/definitions.ts'
import { type SendLimit, sendLimit, type Timed } from '../queue/options/send-timeout.ts'
import type { Queue } from '../queue/queue.ts'
import type { WithDurations } from '../queue/types/duration-types.ts'
import type { JobDetails } from '../queue/types/lookup-types.ts'
import type { AddedJob, AddOptions, BulkJob, JobOptions } from '../queue/types/types.ts'
import { inCallOrder } from './call-order.ts'
import { pendingInDryRun } from './deploy-link.ts'
import { type JobKind, named } from './job-kind.ts'
import { Encoded } from './serdes.ts'
import type { AnyDefinition } from './types.ts'

type Open = (limit?: SendLimit) => Promise<Queue>
type Writes = Pick<AnyDefinition, 'add' | 'addBulk' | 'upsertJobScheduler' | 'update' | 'signal'>

export function writesOf(
  queue: string,
  kinds: ReadonlyMap<string, JobKind>,
  open: Open,
  timed: Timed,
): Writes {
  const kindOf = (name: string): JobKind =>
    kinds.get(name) ?? named(kinds, name, `queue ${queue}`, 'job')
  const kindOfJob = async (id: string, limit?: SendLimit): Promise<JobKind | undefined> => {
    const job = await (await open(limit)).getJob(id)
    return job && kindOf(job.name)
  }
  const bySignal = new Map<string, JobKind[]>()
  for (const kind of kinds.values()) {
    for (const name of kind.signals.keys())
      bySignal.set(name, [...(bySignal.get(name) ?? []), kind])
  }
  return {
    add: async (name: string, data?: unknown, options?: WithDurations<JobOptions> & AddOptions) =>
      await add(kindOf(name), open, data, options),
    async addBulk(jobs, options) {
      if (!Array.isArray(jobs))
        throw invalid(`the jobs of addBulk must be an array, got ${formatKind(jobs)}`)
      const stored = await inCallOrder(encodedJobs(jobs, kindOf))
      const added = await timed(
        async limit => await limit.sending(await open(limit)).addBulk(stored, options),
        options,
      )
      return added.map(job => kindOf(job.name).withResult(job))
    },
    async upsertJobScheduler(id, repeat, template = { name: id }) {
      const stored = await kindOf(template.name ?? id).template(template)
      await (await open()).upsertJobScheduler(id, repeat, stored)
    },
    async update(id, changes) {
      if (changes?.data === undefined) return await (await open()).update(id, changes)
      const kind = await kindOfJob(id)
      if (kind === undefined) return false
      return await (await open()).update(id, {
        ...changes,
        data: await kind.data.store(changes.data),
      })
    },
    signal: (id, name, value, options) =>
      timed(async limit => {
        const all = named(bySignal, name, `queue ${queue}`, 'signal')
        // A job in an outbox cannot be found yet, so the value must then fit every job's schema.
        const own = all.length > 1 ? await kindOfJob(id, limit) : undefined
        let stored: unknown
        for (const kind of own ? [own] : all)
          stored = await inCallOrder(kind.signal(name).store(value))
        return await limit.sending(await open(limit)).signal(id, name, stored, options)
      }),
  }
}

/** It makes no promise for a job whose schema is synchronous. */
function encodedJobs(
  jobs: Parameters<Writes['addBulk']>[0],
  kindOf: (name: string) => JobKind,
): WithDurations<BulkJob>[] | Promise<WithDurations<BulkJob>[]> {
  const waits: Promise<unknown>[] = []
  const encoded = jobs.map(job => {
    const kind = kindOf(job?.name)
    const [text, opts] = [kind.data.encode(job.data), kind.optionsFor(job.opts)]
    const copy = { ...job, data: typeof text === 'string' ? new Encoded(text) : undefined }
    if (opts !== job.opts) Object.assign(copy, { opts })
    if (typeof text === 'string') return copy
    const wait = text.then(text => Object.assign(copy, { data: new Encoded(text) }))
    // A later job may throw before this is awaited.
    wait.catch(() => {})
    waits.push(wait)
    return copy
  })
  return waits.length === 0 ? encoded : Promise.all(waits).then(() => encoded)
}

async function add(
  kind: JobKind,
  open: Open,
  data: unknown,
  options?: WithDurations<JobOptions> & AddOptions,
): Promise<AddedJob> {
  const stored = new Encoded(await inCallOrder(kind.data.encode(data)))
  const send = async (limit: SendLimit): Promise<AddedJob> =>
    await limit.sending(await open(limit)).add(kind.name, stored, kind.optionsFor(options))
  return kind.withResult(await kind.timed(send, options))
}

export function definedJob(
  kind: JobKind,
  open: Open,
): AnyDefinition['jobs'][string] & { readonly [jobLink]: JobKind; readonly [sendLimit]: Timed } {
  return {
    name: kind.name,
    queueName: kind.target.name,
    '~data': undefined,
    [jobLink]: kind,
    [sendLimit]: kind.timed,
    add: pendingInDryRun({ add: add.bind(undefined, kind, open) }).add,
    waitUntilFinished: async (id, options) =>
      kind.readResult(await (await open()).waitUntilFinished(id, options)),
    async signal(id, name, value, options) {
      const stored = await inCallOrder(kind.signal(name).store(value))
      return await kind.timed(
        async limit => await limit.sending(await open(limit)).signal(id, name, stored, options),
      )
    },
    async getJob(id: string): Promise<JobDetails | undefined> {
      const job = await (await open()).getJob(id)
      if (job?.name !== kind.name) return undefined
      if (job.result !== undefined)
        Object.assign(job, { result: await kind.readResult(job.result) })
      try {
        return job.dataError === undefined ? { ...job, data: await kind.data.read(job.data) } : job
      } catch (error) {
        return { ...job, data: undefined, dataError: (error as Error).message }
      }
    },
  }
}
