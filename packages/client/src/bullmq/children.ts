// What spans the queues of a flow: adding parents and children, and removing a tree of jobs.

import {
  type BullmqChild,
  type BullmqDenial,
  type BullmqNode,
  bullmqLimits,
  type ChildSet,
  childSets,
  type NewBullmqJob,
} from '@klamm/protocol/bullmq'
import { jobLimits } from '@klamm/protocol/jobs'
import type { IQueueBackend, JobJson } from 'bullmq'
import { KafkaError } from '../errors.ts'
import { codeOf, isDenial } from './errors.ts'
import { newJobOf, parentOf } from './job-json.ts'
import type { Link } from './link.ts'
import type { Session } from './session.ts'

type FlowEntry = Parameters<IQueueBackend['addFlow']>[0][number]
/** For each queue, the topics for which it is about to have messages. */
type Level = Map<string, Set<string>>

const noParent: BullmqDenial = { denied: 'noParent' }

export async function childrenOf(
  link: Link,
  id: string,
  set: ChildSet,
  skip = 0,
  wanted: number = Number.POSITIVE_INFINITY,
): Promise<{ items: BullmqChild[]; count: number }> {
  const items: BullmqChild[] = []
  for (;;) {
    const limit = Math.max(1, Math.min(wanted - items.length, jobLimits.items))
    const page = await link.query({ get: 'children', id, set, skip: skip + items.length, limit })
    items.push(...page.items)
    if (page.items.length === 0 || items.length >= Math.min(wanted, page.count - skip)) {
      return { items: items.slice(0, Math.max(0, wanted)), count: page.count }
    }
  }
}

/**
 * Translates a job that has a parent. A store cannot look into other queues, so this checks that
 * the parent exists, unless it `isNew`, and whether a job with the same id has lost its parent.
 */
export async function withParent(
  session: Session,
  queue: string,
  json: JobJson,
  job: NewBullmqJob,
  isNew = false,
): Promise<NewBullmqJob | BullmqDenial> {
  if (json.parent === undefined) return job
  const stateOf = (of: string, id: string) => session.link(of).query({ get: 'state', id })
  const { queueKey, id: parentId } = json.parent
  const parent = parentOf(json.parent, await session.link(queueKey).topic(), queue)
  if (!isNew && queueKey !== queue) {
    const found = await stateOf(queueKey, `${parentId}`)
    if (found === null) return noParent
    if (
      childSets.reduce((sum, set) => sum + (found.children?.[set] ?? 0), 0) >= bullmqLimits.children
    ) {
      const message = `job ${parentId} has ${bullmqLimits.children} children, which is the limit`
      throw new KafkaError('MESSAGE_TOO_LARGE', message)
    }
  }
  if (!json.opts.jobId) return { ...job, parent }
  const old = (await stateOf(queue, `${json.opts.jobId}`))?.parent
  const isLost = old !== undefined && (await stateOf(old.queue, old.id)) === null
  const lostParent = isLost ? `${old.queue}:${old.id}` : undefined
  return { ...job, parent, mayAdopt: true, lostParent }
}

/** Returns the id of each job, or the negative code of its error. */
export async function addFlow(
  session: Session,
  entries: readonly FlowEntry[],
): Promise<(string | number)[]> {
  const queueOf = ({ prefix, queueName }: FlowEntry): string => `${prefix}:${queueName}`
  const indexes = new Map(entries.map((entry, i) => [`${queueOf(entry)}:${entry.jobId}`, i]))
  const parentIndex = ({ jobData }: FlowEntry): number | undefined =>
    indexes.get(jobData.parentKey ?? '')
  const nodeOf = async (entry: FlowEntry): Promise<BullmqNode | BullmqDenial> => {
    const { jobData, jobId, parentKeyOpts } = entry
    const [queue, isNew] = [queueOf(entry), parentIndex(entry) !== undefined]
    const topic = await session.link(queue).topic()
    const job = await withParent(session, queue, jobData, newJobOf(jobData, jobId), isNew)
    const hasChildren = parentKeyOpts.addToWaitingChildren
    return isDenial(job) ? job : { topic, job: { ...job, id: `${jobId}` }, hasChildren }
  }
  const nodes = await Promise.all(entries.map(nodeOf))
  const results: (string | number)[] = entries.map(({ jobId }) => jobId)
  // One commit stores all flows. Only a root whose result can differ goes to its own queue.
  const byQueue = new Map<string, number[]>()
  const places: { readonly to: string; readonly depth: number }[] = []
  const levels: Level[] = []
  for (const [i, entry] of entries.entries()) {
    const above = parentIndex(entry)
    const node = above !== undefined && typeof results[above] === 'number' ? noParent : nodes[i]
    if (node === undefined || isDenial(node)) {
      results[i] = codeOf(node ?? noParent)
      continue
    }
    const isAlone = above === undefined && node.job.deduplication !== undefined
    const first = isAlone ? undefined : byQueue.keys().next().value
    const { to, depth } = places[above ?? -1] ?? { to: first ?? queueOf(entry), depth: 0 }
    const from = above === undefined ? to : queueOf(entries[above] as FlowEntry)
    const isForwarded = from !== queueOf(entry)
    places[i] = { to, depth: depth + (isForwarded ? 1 : 0) }
    if (isForwarded && depth > 0) note(levels, depth - 1, from, node.topic)
    const outside = above === undefined && isForwarded ? node.job.parent : undefined
    if (outside !== undefined) note(levels, 0, queueOf(entry), outside.topic)
    if (!byQueue.has(to)) byQueue.set(to, [])
    byQueue.get(to)?.push(i)
  }
  for (const [queue, chosen] of byQueue) {
    const command = { do: 'flow', nodes: chosen.map(i => nodes[i] as BullmqNode) } as const
    for (const [at, result] of (await session.run(queue, command)).value.entries()) {
      if (result !== null)
        results[chosen[at] as number] = isDenial(result) ? codeOf(result) : result
    }
  }
  await settle(session, levels, true)
  return results
}

function note(levels: Level[], depth: number, queue: string, topic: string): void {
  const level = levels[depth] ?? new Map<string, Set<string>>()
  levels[depth] = level.set(queue, (level.get(queue) ?? new Set<string>()).add(topic))
}

/** Follows messages from queue to queue. Those of a level exist once the level above is through. */
export async function settle(
  session: Session,
  levels: Level[],
  isRequired: boolean,
): Promise<void> {
  for (const level of levels) {
    const wait = async ([queue, topics]: [string, Set<string>]): Promise<void> => {
      const sequence = (await session.link(queue).query({ get: 'overview' })).lastMessage
      await session.delivered(session.link(queue), { sequence, topics: [...topics] }, isRequired)
    }
    await Promise.all([...(level ?? [])].map(wait))
  }
}

/** Walks the descendants of a job. `levels` is for `settle`, after they have been removed. */
export async function descendantsOf(
  session: Session,
  root: Pick<BullmqChild, 'queue' | 'id'>,
  sets: readonly ChildSet[],
): Promise<{ isLocked: boolean; levels: Level[] }> {
  const levels: Level[] = []
  const seen = new Set<string>()
  let isLocked = false
  const visit = async ({ queue, id }: typeof root, depth: number): Promise<void> => {
    if (seen.has(`${queue}:${id}`)) return
    seen.add(`${queue}:${id}`)
    const link = session.link(queue)
    const job = await link.query({ get: 'state', id })
    isLocked ||= job?.isLocked === true
    for (const set of sets.filter(each => job?.children?.[each])) {
      const { items } = await childrenOf(link, id, set)
      for (const child of items) if (child.queue !== queue) note(levels, depth, queue, child.topic)
      await Promise.all(items.map(child => visit(child, depth + (child.queue === queue ? 0 : 1))))
    }
  }
  await visit(root, 0)
  return { isLocked, levels }
}
