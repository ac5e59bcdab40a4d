// The job stores of one script, with their metadata, their clock and the messages between them.

import { assert, present } from '@klamm/base'
import { jobStates } from '@klamm/protocol/jobs'
import { topicConfig } from '../../config/topic-config.ts'
import { brokerLayers, type MetadataRecord } from '../../metadata/index.ts'
import { TestCluster } from '../../metadata/testing/test-cluster.ts'
import type { Partition } from '../../partition/partition.ts'
import { endIdCheck, startIdCheck } from '../rules/id-checks.ts'
import { bounce } from '../rules/inbox.ts'
import { alterJobs } from '../rules/sessions.ts'
import { storeRules } from '../serving/store-rules.ts'
import type { Instances } from '../state/instances.ts'
import { never } from '../state/job.ts'
import {
  delivered,
  messagesFor,
  outboxTargets,
  type Target,
  uncheckedIds,
} from '../state/outbox.ts'
import type { StoreRules } from '../state/store.ts'
import { ScriptStore } from './script-store.ts'
import { format, startMs } from './script-text.ts'
import { ScriptTopic, source } from './script-topic.ts'

/** The store of the commands without `on`. */
export const defaultStore = 'q/0'

export function nameOf({ topic, partition }: Target): string {
  return `${topic}/${partition}`
}

export class ScriptCluster {
  readonly clock = {
    nowMs: startMs,
    monotonicMs: 0,
    jumpedMs: Number.NEGATIVE_INFINITY,
    pendingJumpMs: 0,
  }
  readonly stores = new Map<string, ScriptStore>()
  readonly topic: ScriptTopic = new ScriptTopic()
  instances: Instances | undefined
  silent: readonly number[] = []
  /** While this is false, messages stay in their outboxes. */
  isConnected = true
  readonly #metadata = new TestCluster()
  /** The label and state of each job at the last call of `takeChanges`, by store and number. */
  #seen = new Map<string, readonly [label: string, state: string]>()

  constructor() {
    this.#metadata.start([1])
    this.#metadata.useAllFeatures()
  }

  /** Creates or changes a queue. `configs` are those of its group. */
  configure(topic: string, partitionCount: number, configs: readonly [string, string][]): void {
    const metadata = this.#metadata
    const existing = metadata.image.topics.byName(topic)?.partitions.length
    if (existing === undefined) metadata.createTopic(topic, { partitionCount })
    else if (partitionCount > existing) {
      const topics = [{ name: topic, partitionCount, assignments: undefined }]
      const request = { topics, validateOnly: false }
      metadata.commit(metadata.controller.createPartitions(request, metadata.random))
    }
    const resource = { kind: 'config', resourceType: 'group', resourceName: topic } as const
    this.#apply(configs.map(([name, value]) => ({ ...resource, name, value })))
    for (let partition = existing ?? 0; partition < partitionCount; partition++) {
      this.stores.set(nameOf({ topic, partition }), new ScriptStore(this, { topic, partition }))
    }
  }

  /** The fields of a partition that say which it is, and its configs. */
  partitionOf({ topic, partition }: Target): Partition {
    const { id } = present(this.#metadata.image.topics.byName(topic), 'the queue must exist')
    const values = { 'klamm.queue.store': 'true', 'klamm.queue.group': topic }
    const config = topicConfig(new Map(Object.entries(values)), this.#layers, topic)
    return { config, topicId: id, topicName: topic, partitionIndex: partition } as Partition
  }

  rulesOf(address: Target): StoreRules {
    const rules = storeRules(this.partitionOf(address), this.#metadata.image, this.#layers, false)
    return { ...rules, source }
  }

  /** Lets time pass, and stops at each moment at which a store has work. */
  advance(ms: number): void {
    const { clock } = this
    for (let leftMs = ms; leftMs > 0;) {
      const waits = [...this.stores.values()].flatMap(({ store }) => [
        store.nextDueMs - clock.nowMs,
        ...[...store.workers.byId.values()].map(each => each.expiresMs - clock.monotonicMs),
      ])
      const stepMs = Math.max(1, Math.min(leftMs, ...waits))
      clock.nowMs += stepMs
      clock.monotonicMs += stepMs
      leftMs -= stepMs
      this.settle()
    }
  }

  settle(): void {
    const stores = [...this.stores.values()]
    do for (const each of stores) each.settle()
    while (this.isConnected && stores.some(each => this.#send(each)))
  }

  /** A line for each job whose state has changed since the last call. */
  takeChanges(): string[] {
    const before = this.#seen
    this.#seen = new Map()
    for (const [name, { jobs, store }] of this.stores) {
      for (const { number, id, state, at: nextMs, extras } of jobs) {
        // Before its deadline, a suspended job has timers that only check its last worker.
        const at = (state === 'suspended' ? extras?.watch?.[2] : undefined) ?? nextMs
        const isTimed = (state === 'delayed' || state === 'suspended') && at < never
        const label = `${this.stores.size === 1 ? '' : `${name} `}${id}#${number}`
        this.#seen.set(`${name}#${number}`, [
          label,
          isTimed ? `${state} until ${format(at)}` : state,
        ])
      }
      for (const state of jobStates) {
        const count = jobs.filter(job => job.state === state).length
        assert(store.meta.counts[state] === count, 'the counts must agree with the jobs')
      }
    }
    return [...new Map([...before, ...this.#seen])].flatMap(([key, [label]]) => {
      const [was, is] = [before.get(key)?.[1] ?? 'new', this.#seen.get(key)?.[1] ?? 'deleted']
      return was === is ? [] : [`  ${label}: ${was.split(' ')[0]} -> ${is}`]
    })
  }

  get #layers() {
    return brokerLayers(this.#metadata.image, 1, new Map())
  }

  #apply(records: readonly MetadataRecord[]): void {
    this.#metadata.commit({ records, reply: undefined })
    for (const each of this.stores.values()) each.reconfigure()
  }

  #checkIds(from: ScriptStore): true {
    const messages = messagesFor(from.store, uncheckedIds, Number.POSITIVE_INFINITY)
    const check = from.change(store => startIdCheck(store, messages))
    const ids = [...check.intents.keys()]
    const operations = [{ op: 'contest', ids, partitions: check.partitions } as const]
    const [reserved, used] = [new Map<string, number>(), new Set<string>()]
    for (const other of this.stores.values()) {
      if (other === from || other.address.topic !== from.address.topic) continue
      const [found] = other.change(store => alterJobs(store, { operations })) as [unknown[]]
      for (const [i, id] of ids.entries()) if (found[i] === null) used.add(id)
      for (const [i, id] of ids.entries()) if (found[i]) reserved.set(id, other.address.partition)
    }
    from.change(store => endIdCheck(store, check, reserved, used))
    return true
  }

  /** Sends each message twice, as after a lost response. Returns whether there was any. */
  #send(from: ScriptStore): boolean {
    const [target] = outboxTargets(from.store)
    if (target === undefined) return false
    if (nameOf(target) === nameOf(uncheckedIds)) return this.#checkIds(from)
    const to = this.stores.get(nameOf(target))
    for (const each of messagesFor(from.store, target, Number.POSITIVE_INFINITY)) {
      const operation = { op: 'deliver', source: nameOf(from.address), ...each } as const
      to?.change(store => alterJobs(store, { operations: [operation, operation] }))
      from.change(store => {
        delivered(store, target, each)
        if (to === undefined && target.topic !== '') bounce(store, target.topic, each.message)
      })
    }
    return true
  }
}
