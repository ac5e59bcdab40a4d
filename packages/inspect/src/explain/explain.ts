// Explains why a group, queue or topic is stuck: observes it through the Kafka protocol for a short
// time, and passes the observations to `diagnose`. This code changes nothing in the cluster, and
// uses only the clock of the client's `Env`.

import { KafkaError } from '@klamm/client'
import type { ClientCore, QueueInspector } from '@klamm/client/internal'
import { keyOf } from '../state/groups.ts'
import { storesAmong } from '../state/stores.ts'
import {
  readBrokerRoles,
  readCoordinatorReplicas,
  readDisks,
  readQuotas,
  readReplicas,
  withProblems,
} from './cluster-state.ts'
import { diagnose } from './core/diagnose.ts'
import type { ExplainKind, Explanation } from './core/explanation.ts'
import { isUnmoved, last } from './core/measures.ts'
import type {
  Observations,
  ObservedPartition,
  ObservedQueue,
  ReplicaState,
} from './core/observations.ts'
import { counted } from './core/text.ts'
import { defaultWindowMs, maxWindowMs, minWindowMs } from './limits.ts'
import { Observer, truncatedFirstLine } from './observer.ts'
import { probe } from './probes.ts'
import { findReaders } from './readers.ts'
import { sample } from './sampler.ts'
import { observeStore } from './store-observer.ts'
import { findSubject, type Subject } from './subject.ts'

export interface ExplainRequest {
  readonly kind: ExplainKind
  readonly name: string
  /** How long to observe. Default: 10 s. */
  readonly windowMs?: number | undefined
  /** Aborts the observation. It is checked between two samples. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Rejects with UNKNOWN_TOPIC_OR_PARTITION or GROUP_ID_NOT_FOUND if the group, queue or topic does
 * not exist.
 */
export async function explain(core: ClientCore, request: ExplainRequest): Promise<Explanation> {
  const { kind, name, windowMs = defaultWindowMs, signal } = request
  if (!(windowMs >= minWindowMs && windowMs <= maxWindowMs)) {
    const message = `the window must be from ${minWindowMs} to ${maxWindowMs} ms, got ${windowMs}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', message)
  }
  const observer = new Observer(core, signal)
  const subject = await findSubject(observer, kind, name)
  const isTopic = kind === 'topic' && subject.topics.length > 0
  const [observed, readers] = await Promise.all([
    observe(observer, { kind, name, subject, windowMs }),
    isTopic ? observeReaders(observer, name, windowMs) : undefined,
  ])
  return diagnose({ ...observed, readers, unchecked: observer.unchecked })
}

async function observeReaders(
  observer: Observer,
  topic: string,
  windowMs: number,
): Promise<Observations[]> {
  const observed = (await findReaders(observer, topic)).map(subject => {
    const kind = subject.queue === undefined ? 'group' : 'queue'
    const own = new Observer(observer.core, observer.signal)
    return observe(own, {
      kind,
      name: subject.queue?.name ?? subject.group.groupId,
      subject,
      windowMs,
    })
  })
  return await Promise.all(observed)
}

const essential = { isEssential: true }

async function observe(
  observer: Observer,
  plan: Pick<Observations, 'kind' | 'name' | 'windowMs'> & { readonly subject: Subject },
): Promise<Observations> {
  const { kind, name, subject, windowMs } = plan
  const { queue: inspector } = subject
  const onKafka = inspector?.onKafka
  if (inspector !== undefined && onKafka === undefined)
    return await observeStoreQueue(observer, { ...plan, queue: inspector })
  const [isKlamm, all, deadBefore] = await Promise.all([
    isKlammCluster(observer),
    readReplicas(observer, subject.topics, essential),
    onKafka && observer.check('dead letters', () => onKafka.deadLetterEnd()),
  ])
  const led = all.filter(({ leaderId }) => leaderId >= 0)
  if (led.length < all.length) {
    const what = `the offsets of ${counted(all.length - led.length, 'offline partition')}`
    observer.couldNotCheck(what, 'an offline partition has no leader', essential)
  }
  const samples =
    subject.group === undefined && led.length === 0
      ? { windowMs: 0, group: undefined, partitions: [] }
      : await sample(observer, { subject, partitions: led, windowMs, countsRecords: isKlamm })
  const [probed, replicas, disks, quotas, queue, roles, stores] = await Promise.all([
    probe(observer, samples.partitions),
    currentReplicas(
      observer,
      subject,
      kind === 'topic' ? undefined : name,
      isKlamm && samples.group?.type === 'share',
    ),
    readDisks(observer, all, isKlamm),
    readQuotas(observer, kind),
    onKafka && observeDeadLetters(observer, onKafka, deadBefore),
    isKlamm ? readBrokerRoles(observer) : undefined,
    isKlamm && inspector === undefined ? storesAmong(observer.core, subject.topics) : undefined,
  ])
  const partitions = probed.map(each => {
    const { high, logStart } = last(each.samples)
    return {
      ...(stores?.has(each.topic) && kind !== 'topic' ? inStore(observer, each) : each),
      bytesPerRecord: (disks.sizes.get(keyOf(each)) ?? 0) / Math.max(1, high - logStart),
    }
  })
  const nowMs = observer.core.env.clock.wallMs()
  const cluster = { replicas, fullDisks: disks.full, quotas, ...roles }
  return {
    kind,
    name,
    ...samples,
    partitions,
    nowMs,
    queue,
    ...cluster,
    unchecked: observer.unchecked,
  }
}

/** Marks the lag of an ordinary group in the topic of a job store as inexact. */
function inStore(observer: Observer, partition: ObservedPartition): ObservedPartition {
  const why = 'it is a job store, whose offsets also count the state changes of jobs'
  observer.couldNotCheck(`the exact lag in topic ${partition.topic}`, why)
  if (!isUnmoved(partition) || partition.nextRecord !== undefined) return partition
  const what = `whether a record is left to read in topic ${partition.topic}`
  observer.couldNotCheck(what, why, essential)
  return { ...partition, nextRecord: null }
}

async function observeStoreQueue(
  observer: Observer,
  plan: Pick<Observations, 'kind' | 'name' | 'windowMs'> & { readonly queue: QueueInspector },
): Promise<Observations> {
  const { kind, name, queue } = plan
  const all = await readReplicas(observer, [queue.topic], essential)
  const offline = all.filter(({ leaderId }) => leaderId < 0).length
  if (offline > 0) {
    const what = `the jobs in ${counted(offline, 'offline partition')}`
    observer.couldNotCheck(what, 'an offline partition has no leader', essential)
  }
  const { windowMs, store } =
    offline > 0
      ? { windowMs: 0, store: undefined }
      : await observeStore(observer, queue, plan.windowMs)
  const [replicas, disks, roles] = await Promise.all([
    currentReplicas(observer, { topics: [queue.topic], queue }, undefined, false),
    readDisks(observer, all, true),
    readBrokerRoles(observer),
  ])
  return {
    ...{ kind, name, windowMs, store, replicas, ...roles },
    nowMs: observer.core.env.clock.wallMs(),
    group: undefined,
    queue: undefined,
    partitions: [],
    fullDisks: disks.full,
    quotas: [],
    unchecked: observer.unchecked,
  }
}

async function isKlammCluster(observer: Observer): Promise<boolean> {
  const features = await observer.check('the features of the cluster', () =>
    observer.admin.describeFeatures(),
  )
  return features?.some(({ name }) => name === 'klamm.version') ?? false
}

async function currentReplicas(
  observer: Observer,
  { topics, queue }: Subject,
  groupId: string | undefined,
  hasShareState: boolean,
): Promise<ReplicaState[]> {
  const related = queue?.topics(queue.onKafka ? 'control' : 'later', 'dead', 'events') ?? []
  const states = await Promise.all([
    readReplicas(observer, topics, essential),
    readReplicas(observer, related, { isEssential: false }),
    groupId === undefined ? [] : readCoordinatorReplicas(observer, groupId, hasShareState),
  ])
  return await withProblems(observer, states.flat())
}

async function observeDeadLetters(
  observer: Observer,
  queue: NonNullable<QueueInspector['onKafka']>,
  deadBefore: number | undefined,
): Promise<ObservedQueue> {
  const readDead = async () => {
    const end = await queue.deadLetterEnd()
    const newlyDead = Math.max(0, end - (deadBefore ?? end))
    const found = newlyDead === 0 ? undefined : await queue.deadLetterAt(end - 1)
    const lastDead = found && {
      id: truncatedFirstLine(found.id),
      error: truncatedFirstLine(found.error),
    }
    return { newlyDead, lastDead, dead: await queue.countDeadLetters() }
  }
  return (await observer.check('dead letters', readDead)) ?? { newlyDead: 0, dead: undefined }
}
