// What a client may do with a job store. The rules are those of a queue's topics and share group,
// so that a queue's ACLs stay valid when it becomes a store.

import type { JobOperation, JobPart, JobQuery } from '@klamm/protocol/jobs'
import type { Access } from './access.ts'

export function mayAddJobs(access: Access, topic: string): boolean {
  return access.may('write', 'topic', topic) || access.may('write', 'topic', `${topic}.later`)
}

export function mayWork(access: Access, topic: string, group: string): boolean {
  return access.may('read', 'topic', topic) && access.may('read', 'group', group)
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
    case 'cancel':
    case 'signal':
    case 'setScheduler':
    case 'removeScheduler':
      return mayAddJobs(access, topic)
    case 'flow':
      return mayAddJobs(access, topic) && operation.nodes.every(n => mayAddJobs(access, n.topic))
    case 'progress':
    case 'log':
    case 'step':
      return mayWork(access, topic, group)
    case 'deliver':
    case 'feed':
      return access.may('clusterAction', 'cluster', 'kafka-cluster')
    default:
      return mayAddJobs(access, topic) && access.may('read', 'topic', topic)
  }
}

const resultParts: readonly JobPart[] = ['result', 'progress']

export function mayQuery(access: Access, topic: string, query: JobQuery): boolean {
  if (access.may('read', 'topic', topic)) return true
  if (query.op === 'summary') return access.may('describe', 'topic', topic)
  if (query.op === 'reserved') return mayAddJobs(access, topic)
  const isForResults =
    query.op === 'watch' ||
    (query.op === 'find' && (query.parts ?? []).every(part => resultParts.includes(part)))
  return isForResults && access.may('read', 'topic', `${topic}.job-events`)
}
