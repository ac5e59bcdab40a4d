// Reads the jobs of a flow. No broker has the whole graph, so this follows the links of one job to
// its dependencies and dependents, across queues.

import { KafkaError } from '@klamm/client'
import { type ClientCore, queueNameOf } from '@klamm/client/internal'
import {
  type DescribedJob,
  type FlowLink,
  type JobAddress,
  type JobDependency,
  jobLimits,
} from '@klamm/protocol/jobs'
import { orError } from './or-error.ts'
import { describeJobs, findStoredJob } from './stores.ts'
import type { FlowJob } from './types.ts'

const parts = ['dependencies', 'dependents'] as const

interface Node {
  /** With the state that a dependent has been told. */
  link: JobDependency
  readonly dependsOn: Set<string>
  job?: DescribedJob
  note?: string
}

/**
 * The jobs that are connected to the job `id`, sorted by depth. Empty if it is not part of a flow,
 * and undefined if it is unknown. Of a larger BullMQ flow, it has the nearest 1,000 jobs.
 */
export async function readFlow(
  core: ClientCore,
  topic: string,
  id: string,
): Promise<FlowJob[] | undefined> {
  const found = await findStoredJob(core, topic, id, parts)
  const flow = found && flowOf(topic, found.job)
  if (found === undefined || flow === undefined) return found && []
  const nodes = new Map<string, Node>()
  const unread: Node[] = []
  const nodeOf = (link: FlowLink): Node => {
    const known = nodes.get(link.ref)
    const node = known ?? { link, dependsOn: new Set() }
    if (known === undefined && nodes.size < jobLimits.flowJobs) {
      nodes.set(link.ref, node)
      unread.push(node)
    }
    return node
  }
  nodeOf({ topic, partition: found.partition, id, ref: flow.ref })
  while (unread.length > 0) {
    const round = unread.splice(0)
    const places = Map.groupBy(round, ({ link }) => `${link.topic}-${link.partition}`)
    await Promise.all([...places.values()].map(each => read(core, flow.id, each)))
    for (const node of round) {
      for (const link of node.job?.dependencies ?? []) {
        node.dependsOn.add(link.ref)
        if (link.state === undefined) nodeOf(link)
        else nodeOf(link).link = link
      }
      for (const link of node.job?.dependents ?? []) nodeOf(link).dependsOn.add(node.link.ref)
    }
  }
  return flow.id === bullmqFlow ? withNamesAsRefs(sorted(nodes)) : sorted(nodes)
}

/** BullMQ's flows have no ids. Their jobs know their parents and children by queue and id. */
const bullmqFlow = 'bullmq'

function flowOf(topic: string, job: DescribedJob): DescribedJob['flow'] {
  const isTied = job.bullmqOptions !== undefined && (job.parent ?? job.dependencies) !== undefined
  return job.flow ?? (isTied ? { id: bullmqFlow, ref: `${topic} ${job.id}` } : undefined)
}

function asFlowJob(topic: string, job: DescribedJob): DescribedJob {
  if (job.flow !== undefined) return job
  const linked = <T extends JobAddress>(to: T) => ({ ...to, ref: `${to.topic} ${to.id}` })
  const [dependencies, dependents] = [
    job.dependencies?.map(linked),
    job.parent && [linked(job.parent)],
  ]
  return { ...job, flow: flowOf(topic, job), dependencies, dependents }
}

/** The ids of BullMQ's flow jobs are random, and their names need not be unique. */
function withNamesAsRefs(jobs: readonly FlowJob[]): FlowJob[] {
  const refs = new Map<string, string>()
  const taken = new Set<string>()
  for (const { ref, name, id } of jobs) {
    let unique = name || id
    for (let n = 2; taken.has(unique); n++) unique = `${name || id} (${n})`
    taken.add(unique)
    refs.set(ref, unique)
  }
  return jobs.map(job => ({
    ...job,
    ref: refs.get(job.ref) ?? job.ref,
    dependsOn: job.dependsOn.flatMap(ref => refs.get(ref) ?? []),
  }))
}

/** The nodes are in one partition. */
async function read(core: ClientCore, flowId: string, nodes: readonly Node[]): Promise<void> {
  for (let left = nodes; left[0] !== undefined;) {
    const ids = left.map(({ link }) => link.id)
    const jobs = await orError(describeJobs(core, left[0].link, { op: 'find', ids, parts }))
    const count = KafkaError.is(jobs) ? left.length : Math.max(1, jobs.length)
    for (const [i, node] of left.slice(0, count).entries()) {
      const found = KafkaError.is(jobs) ? undefined : jobs[i]
      const job = found && asFlowJob(node.link.topic, found)
      if (job?.flow?.id === flowId) node.job = job
      else if (KafkaError.is(jobs)) node.note = jobs.message
      else node.note = 'the job was removed, has expired, or has not reached its queue yet'
    }
    left = left.slice(count)
  }
}

function sorted(nodes: ReadonlyMap<string, Node>): FlowJob[] {
  const depths = new Map<string, number>()
  const depthOf = (ref: string): number => {
    if (depths.has(ref)) return depths.get(ref) ?? 0
    depths.set(ref, 0)
    const before = [...(nodes.get(ref)?.dependsOn ?? [])].map(depthOf)
    depths.set(ref, Math.max(-1, ...before) + 1)
    return depths.get(ref) ?? 0
  }
  const jobs = [...nodes.values()].map(({ link, job, note = null, dependsOn }) => ({
    ref: link.ref,
    queue: queueNameOf(link.topic),
    id: link.id,
    name: job?.name ?? null,
    state: job?.state ?? link.state ?? null,
    note,
    dependsOn: [...dependsOn],
    depth: depthOf(link.ref),
  }))
  return jobs.sort((a, b) => a.depth - b.depth || a.ref.localeCompare(b.ref, 'en', numeric))
}

const numeric = { numeric: true }
