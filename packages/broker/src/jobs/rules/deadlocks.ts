// Finds jobs that wait for each other, through the jobs that they have invoked and the keys that
// they hold. One message visits all jobs that a suspended one waits for. If none of them can go on
// by itself, a job of the cycle becomes a dead letter, whose parent gets the error.

import type { JobAddress } from '@klamm/protocol/jobs'
import { isOrderKey, openGroup } from '../state/groups.ts'
import { currentJob } from '../state/ids.ts'
import { groupOf, isFinal, type Job, readJob } from '../state/job.ts'
import { type Message, type ProbedJob, post } from '../state/outbox.ts'
import { openWaits } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { abortJob } from './endings.ts'

/** The search gives up beyond this many jobs. */
const maxJobs = 100
/** How many jobs of a cycle its error names, and the length of an id there. */
const [maxNamed, maxIdLength] = [8, 100]

/** Call some time after a job was suspended. The last one of a cycle to suspend finds it. */
export function lookForDeadlock(store: Store, { id, state, extras }: Job): void {
  const isAwaited = extras?.holdsKey ?? extras?.parent ?? extras?.waiters
  if (state !== 'suspended' || !isAwaited) return
  probe(store, { kind: 'probe', jobs: [{ ...store.address, id }], next: 0 })
}

export function probe(store: Store, message: Message & { kind: 'probe' }): void {
  const [jobs, at] = [[...message.jobs], message.next]
  const here = jobs[at] as ProbedJob
  const job = currentJob(store, here.id)
  const blockers = job === undefined ? [] : blockersOf(store, job)
  if (job === undefined || blockers.length === 0 || blockers.length > maxJobs) return
  const awaits = blockers.map(blocker => {
    const known = jobs.findIndex(each => keyOf(each) === keyOf(blocker))
    return known === -1 ? jobs.push(blocker) - 1 : known
  })
  const isQueued = job.state !== 'suspended'
  jobs[at] = { ...here, claim: [job.number, job.start], awaits, isQueued }
  const next = jobs[at + 1]
  if (next === undefined) breakCycle(store, jobs)
  else if (jobs.length <= maxJobs) post(store, next, { kind: 'probe', jobs, next: at + 1 })
}

export function failDeadlocked(store: Store, message: Message & { kind: 'deadlock' }): void {
  const [number = 0, start] = message.job.claim ?? []
  const job = readJob(store, number)
  if (job === undefined || job.start !== start || isFinal(job.state)) return
  if (blockersOf(store, job).length > 0) abortJob(store, job, message.error)
}

/** The job cannot go on before one of these ends. Empty if time or a signal may suffice. */
function blockersOf(store: Store, job: Job): JobAddress[] {
  if (job.state === 'suspended') {
    store.rows.charge(job.length)
    const waits = openWaits(store, job)
    const children = waits.flatMap(({ child }) => child ?? [])
    return children.length === waits.length ? children : []
  }
  const isQueued = job.state === 'waiting' || job.state === 'delayed'
  if (!isQueued || !isOrderKey(store, groupOf(job))) return []
  const holder = readJob(store, openGroup(store, groupOf(job)).suspended ?? 0)
  return holder?.state === 'suspended' ? [{ ...store.address, id: holder.id }] : []
}

/** All searches that find a cycle choose the same job, and one that has not started if they can. */
function breakCycle(store: Store, jobs: readonly ProbedJob[]): void {
  const path: number[] = []
  let at = 0
  for (; !path.includes(at); at = jobs[at]?.awaits?.[0] ?? 0) path.push(at)
  const cycle = path.slice(path.indexOf(at)).map(i => jobs[i] as ProbedJob)
  const rankOf = (job: ProbedJob): string => `${job.isQueued ? 0 : 1}${keyOf(job)}`
  const job = cycle.reduce((a, b) => (rankOf(a) < rankOf(b) ? a : b))
  cycle.push(...cycle.splice(0, cycle.indexOf(job)))
  const nameOf = ({ id, topic }: ProbedJob): string => `job ${id.slice(0, maxIdLength)} in ${topic}`
  const links = cycle.slice(0, maxNamed).map(({ isQueued }, i) => {
    return `${isQueued ? 'waits for the key of' : 'has invoked'} ${nameOf(cycle[i + 1] ?? job)}`
  })
  const text = links.join(', which ') + (cycle.length > maxNamed ? ', and so on' : '')
  const error = `deadlock: ${nameOf(job)} ${text}; break the cycle by using enqueue for one of them`
  post(store, job, { kind: 'deadlock', job, error })
}

function keyOf({ topic, partition, id }: JobAddress): string {
  return `${topic} ${partition} ${id}`
}
