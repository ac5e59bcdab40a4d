// What a client may do with a job store. The rules are those of a queue's topics and share group,
// so that a queue's ACLs stay valid when it becomes a store.

import type { BullmqCommand, NewBullmqJob } from '@klamm/protocol/bullmq'
import type { EnqueuedJob, FlowNode, JobOperation, JobPart, JobQuery } from '@klamm/protocol/jobs'
import type { Access } from './access.ts'

export function mayAddJobs(access: Access, topic: string): boolean {
  return access.may('write', 'topic', topic) || access.may('write', 'topic', `${topic}.later`)
}

/** With a chosen id, a step or a dependent can get the result of a job that another user added. */
export function mayAwait(access: Access, { topic, job }: EnqueuedJob): boolean {
  const mayRead = (name: string): boolean => access.may('read', 'topic', name)
  if (!mayAddJobs(access, topic)) return false
  return job.dedup === undefined || mayRead(topic) || mayRead(`${topic}.job-events`)
}

function mayAddFlow(access: Access, nodes: readonly FlowNode[]): boolean {
  const awaited = new Set(nodes.flatMap(({ dependsOn }) => dependsOn))
  return nodes.every((node, i) =>
    awaited.has(i) ? mayAwait(access, node) : mayAddJobs(access, node.topic),
  )
}

export function mayWork(access: Access, topic: string, group: string): boolean {
  return access.may('read', 'topic', topic) && access.may('read', 'group', group)
}

/** Erasing deletes records, so it needs the ACL of DeleteRecords beside those of `remove`. */
function mayErase(access: Access, topic: string): boolean {
  const mayRemove = mayAddJobs(access, topic) && access.may('read', 'topic', topic)
  const others = [`dlq.${topic}`, `${topic}.later`, `${topic}.job-events`, `${topic}.job-control`]
  return mayRemove && [topic, ...others].every(each => access.may('delete', 'topic', each))
}

export function mayAlter(
  access: Access,
  topic: string,
  group: string,
  operation: JobOperation,
): boolean {
  switch (operation.op) {
    case 'add':
    case 'hold':
    case 'intend':
    case 'contest':
    case 'unfinished':
    case 'locate':
    case 'yieldId':
    case 'replace':
    case 'placeScheduler':
    case 'cancel':
    case 'signal':
    case 'setScheduler':
    case 'declareSchedulers':
      return mayAddJobs(access, topic)
    case 'removeScheduler':
      return mayAddJobs(access, topic) && (!operation.force || access.may('read', 'topic', topic))
    case 'flow':
      return mayAddJobs(access, topic) && mayAddFlow(access, operation.nodes)
    case 'progress':
    case 'log':
    case 'write':
    case 'step':
    case 'endStep':
    case 'keepValidation':
    case 'registerUndo':
    case 'endUndo':
    case 'wake':
    case 'subscribe':
      return mayWork(access, topic, group)
    case 'startWaits':
      return (
        mayWork(access, topic, group) &&
        operation.waits.every(wait => wait.kind !== 'invoke' || mayAwait(access, wait))
      )
    case 'bullmq':
      return mayCommand(access, topic, group, operation.command)
    case 'erase':
    case 'forgetRelated':
    case 'reclaim':
      return mayErase(access, topic)
    case 'deliver':
    case 'feed':
      return access.may('clusterAction', 'cluster', 'kafka-cluster')
    default:
      return mayAddJobs(access, topic) && access.may('read', 'topic', topic)
  }
}

/** The metadata that every BullMQ `Queue` writes when it is created. */
const producerFields: readonly string[] = ['version', 'opts.maxLenEvents']

function mayCommand(access: Access, topic: string, group: string, command: BullmqCommand): boolean {
  const mayAdd = (to: string, { parent, mayAdopt }: NewBullmqJob): boolean =>
    mayAddJobs(access, to) &&
    (parent === undefined || mayAddJobs(access, parent.topic)) &&
    (!mayAdopt || access.may('read', 'topic', to))
  switch (command.do) {
    case 'add':
      return mayAdd(topic, command.job)
    case 'flow':
      return mayAddJobs(access, topic) && command.nodes.every(each => mayAdd(each.topic, each.job))
    case 'setMeta':
      // The other fields are the queue's limits, which can stop it as a pause does.
      if (command.fields.some(([name]) => !producerFields.includes(name))) break
      return mayAddJobs(access, topic)
    case 'importQueue':
      if (command.limiter !== undefined) break
      return mayAddJobs(access, topic)
    case 'importKey':
    case 'setScheduler':
    case 'importScheduler':
    case 'removeScheduler':
    case 'removeDeduplication':
    case 'publish':
      return mayAddJobs(access, topic)
    case 'listen':
      return access.may('read', 'topic', topic)
    case 'claim':
    case 'finish':
    case 'delay':
    case 'retry':
    case 'release':
    case 'waitForChildren':
    case 'extend':
    case 'sweep':
    case 'advanceScheduler':
      return mayWork(access, topic, group)
    case 'progress':
    case 'log':
    case 'updateData':
    case 'holdLimiter':
      if (mayWork(access, topic, group)) return true
  }
  return mayAddJobs(access, topic) && access.may('read', 'topic', topic)
}

const resultParts: readonly JobPart[] = ['result', 'progress']

export function mayQuery(access: Access, topic: string, query: JobQuery): boolean {
  if (['purge', 'purged', 'links'].includes(query.op)) return mayErase(access, topic)
  if (access.may('read', 'topic', topic)) return true
  if (query.op === 'declarations') {
    const isPassive = query.build === undefined && query.ids === undefined
    return isPassive ? access.may('describe', 'topic', topic) : mayAddJobs(access, topic)
  }
  if (query.op === 'summary' || query.op === 'migrated')
    return access.may('describe', 'topic', topic)
  if (query.op === 'bullmq') {
    const isBrief = query.queries.every(each => each.get === 'overview')
    return isBrief && access.may('describe', 'topic', topic)
  }
  if (query.op === 'bullmqWait') return query.wait.for === 'delivery' && mayAddJobs(access, topic)
  if (['reserved', 'delivered', 'keptIn'].includes(query.op)) return mayAddJobs(access, topic)
  const isForResults =
    query.op === 'watch' ||
    query.op === 'output' ||
    query.op === 'result' ||
    (query.op === 'find' && (query.parts ?? []).every(part => resultParts.includes(part)))
  return isForResults && access.may('read', 'topic', `${topic}.job-events`)
}
