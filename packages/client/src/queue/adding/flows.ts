// Adds flows, and reads the results of a job's dependencies.

import { untilAborted } from '@klamm/base/env'
import {
  type ClaimedJob,
  type FlowNode,
  jobLimits,
  type JobDependency as Stored,
} from '@klamm/protocol/jobs'
import { abortedError, KafkaError } from '../../errors.ts'
import { allPrepared } from '../../serde/prepare.ts'
import { whenPrepared } from '../backend/preparing.ts'
import { inMs } from '../common/durations.ts'
import { deliveryMs } from '../common/limits.ts'
import { type JobLink, linkOf } from '../definitions/definitions.ts'
import { hasCode } from '../errors/errors.ts'
import { DelayedError } from '../errors/retry-after.ts'
import { checkCall, waitOptionsOf } from '../options/options.ts'
import type { Payloads } from '../payloads/records.ts'
import { bytesOf, referenceTo, tryDecode } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { AddedFlow, FlowJob, JobDependency } from '../types/flow-types.ts'
import type { AddedJob, AddOptions } from '../types/types.ts'
import { sortedFlow } from './flow-graph.ts'
import { abortedAdd, type StoreReceipt, withHeaders } from './job-adder.ts'
import type { AnyStore, StoreHost } from './store-host.ts'

/** How long a job waits before it asks again for dependencies that an older leader cannot give. */
const upgradeWaitMs = 10_000

export async function addFlow(
  host: StoreHost,
  jobs: readonly FlowJob[],
  options: Pick<AddOptions, 'signal'>,
): Promise<AddedFlow> {
  checkCall('addFlow', options)
  const { signal } = options
  const sorted = sortedFlow(Array.isArray(jobs) ? jobs.map(withDefaults) : jobs)
  const links = sorted.map(({ job }) => linkOf(job.queue))
  for (const [i, { job, dependsOn }] of sorted.entries()) {
    const link = links[i]
    if (link === undefined) continue
    const data = await link.checkData(job.data)
    sorted[i] = { job: { ...job, queue: link.target, name: link.name, data }, dependsOn }
  }
  const queues = sorted.map(({ job }) => job.queue)
  const adding = host.withStores(queues, 'a flow', async stores => {
    const limit = { timeoutMs: deliveryMs, signal }
    const preparing = allPrepared([...new Set(stores)].map(s => s.adder.whenSerializable(limit)))
    if (preparing !== undefined) await preparing
    if (signal?.aborted) throw abortedError(signal)
    const nodes = sorted.map(({ job: given, dependsOn }, i): FlowNode => {
      const { ref, name = ref, data, opts, onDependencyFailure } = given
      const { adder } = stores[i] as AnyStore
      const job = adder.prepare({ name, data, opts })
      const runsAfterFailure = onDependencyFailure === 'run' || undefined
      return { ref, ...adder.placeOf(job), job, dependsOn, runsAfterFailure }
    })
    const [[first], [{ job, partition }]] = [stores as [AnyStore], nodes as [FlowNode]]
    const id = `flow:${job.dedup === undefined ? job.id : first.adder.newId()}`
    const receipts = nodes.map((node, i) => stores[i]?.adder.receiptOf(node.job))
    const routed = await first.adder.traced(nodes.length, headers => {
      const traced = nodes.map(node => ({ ...node, job: withHeaders(node.job, headers) }))
      return first.operations.run(partition, { op: 'flow', id, nodes: traced })
    })
    const added = nodes.map((node, i) => {
      const own = routed === true ? node.partition : (routed[i] as number)
      const isStored = node.topic === first.topic && own === partition
      // A duplicate may be in any partition.
      const place = node.job.dedup === undefined ? { partition: own, isStored } : receipts[i]
      return [node.ref, addedJob(host, queues[i] ?? '', node.job, place, links[i])] as const
    })
    return { id, jobs: Object.fromEntries(added) }
  })
  return await (signal?.aborted ? adding : untilAborted(adding, signal, abortedAdd))
}

function withDefaults(given: FlowJob): FlowJob {
  const [job, link] = [inMs<FlowJob>(given), linkOf(given?.queue)]
  return link === undefined ? job : { ...job, opts: link.optionsFor(job.opts) }
}

function addedJob(
  host: StoreHost,
  queue: FlowJob['queue'],
  { id, name }: FlowNode['job'],
  place: Partial<StoreReceipt> | undefined,
  link: JobLink | undefined,
): AddedJob {
  const waitUntilFinished: AddedJob['waitUntilFinished'] = options =>
    host.withStores([queue], 'a flow', async ([store]) => {
      const result = await store?.wait({ id, ...place }, waitOptionsOf(options))
      return link === undefined ? result : link.readResult(result)
    })
  return { id, name, duplicate: false, waitUntilFinished }
}

export async function dependenciesOf(
  { context, leaders, format }: Store,
  host: StoreHost,
  partition: number,
  { id, claim: [number] }: ClaimedJob,
  signal: AbortSignal,
): Promise<Record<string, JobDependency>> {
  const decoded = async (stored: Stored): Promise<[string, JobDependency]> => {
    const { ref, state } = stored
    const reference = referenceTo(stored)
    const results = (await resultFormatOf(host, reference.queue)) ?? format.values
    const text = stored.isResultOmitted ? await resultOf(host, stored) : stored.result
    if (text !== undefined && results.preparesDecoding) {
      const prepare = () => results.prepareDecoding(bytesOf(text))
      // A permanent failure becomes the dependency's error below.
      await whenPrepared(context, prepare, { signal })?.catch(() => {})
    }
    const { value: result, error = stored.error } = tryDecode(results, text, stored.id)
    const isGone = stored.isResultOmitted && text === undefined
    const problem = isGone ? 'the job was erased or retried, or its queue was deleted' : error
    return [ref, { ...reference, ref, state, result, error: problem }]
  }
  const entries: [string, JobDependency][] = []
  let cursor: string | undefined
  let isOlderLeader: boolean
  do {
    isOlderLeader = false
    const query = { op: 'dependencies', id, limit: jobLimits.items, cursor } as const
    const page = await leaders.query(partition, { ...query, number }).catch((error: unknown) => {
      // During an upgrade, the leader may not know the field.
      if (!hasCode(error, 'INVALID_REQUEST')) throw error
      isOlderLeader = true
      return leaders.query(partition, query)
    })
    for (const stored of page.items) {
      const [ref, dependency] = await decoded(stored)
      // Only a job that runs after failures looks at `error`. Others would go on with undefined.
      if (dependency.state === 'completed' && dependency.error && !page.runsAfterFailure) {
        // An older leader does not say whether the job runs after failures.
        if (isOlderLeader) throw new DelayedError(upgradeWaitMs)
        const message = `the result of the dependency '${ref}' is missing: ${dependency.error}`
        throw new KafkaError('ERR_JOB_NOT_FOUND', message)
      }
      entries.push([ref, dependency])
    }
    cursor = page.cursor
  } while (cursor !== undefined)
  if (entries.length > 0) return Object.fromEntries(entries)
  // An older leader does not find a dependent that has a `jobId`.
  if (isOlderLeader) throw new DelayedError(upgradeWaitMs)
  throw new KafkaError('ERR_JOB_NOT_FOUND', `the dependencies of job ${id} were not found`)
}

async function resultFormatOf(
  host: StoreHost,
  queue: string,
): Promise<Payloads<unknown> | undefined> {
  if (!host.hasSerializer(queue)) return host.openStore(queue)?.results
  return await host.withStores([queue], 'a flow', ([store]) => store?.results)
}

function resultOf(host: StoreHost, stored: Stored): Promise<string | undefined> {
  const { queue, id } = referenceTo(stored)
  return host.withStores([queue], 'a flow', ([store]) => store?.storedResult(id, stored.resultAt))
}
