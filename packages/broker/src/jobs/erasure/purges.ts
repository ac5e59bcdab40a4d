// This broker's part of erasures (invariant ERASE-1). An erasure is only in memory: its client
// polls, and so begins it again after a restart. See docs/internals/design/job-store.md#erasure.

import { TaskScope } from '@klamm/base/env'
import type {
  PurgeProgress,
  PurgeRequest,
  QueueLinks,
  RecordedPurge,
} from '@klamm/protocol/job-erasure'
import { sourceTopicOf } from '@klamm/protocol/subscriptions'
import type { Partition } from '../../partition/partition.ts'
import { ErasedRecords } from './erased-records.ts'
import { FileRewrites } from './file-rewrites.ts'
import { MissedErasures, type MissedOptions } from './missed-erasures.ts'
import { PeriodicPurge } from './periodic-purge.ts'
import { linksOf } from './queue-links.ts'
import { type RecordingServices, recordErasure } from './record-erasure.ts'
import { ReplicaPurge, recheckMs } from './replica-purge.ts'

export interface PurgesOptions extends MissedOptions, RecordingServices {
  readonly onFailure: (error: unknown) => void
}

interface Erasure {
  readonly queue: string
  readonly request: PurgeRequest
  readonly scope: TaskScope
  /** The replicas that have been purged. */
  readonly purged: Map<Partition, ReplicaPurge>
  /** The work in progress. Undefined once the files have been rewritten after the last replica. */
  step: { readonly waitsFor: string } | undefined
  polledMs: number
}

/** A replica that the metadata assigns to this broker. It is not open while it is damaged. */
interface Assigned {
  readonly name: string
  readonly partition: Partition | undefined
  readonly endOffset: number
}

const maxErasures = 64
/** An erasure that no client has polled for this long makes way for others. */
const abandonedMs = 60_000
/** The bounds of the pause between two checks of whether the periodic purge is due. */
const checkMs = { least: 1_000, most: 600_000 }

export class Purges implements AsyncDisposable {
  readonly missed: MissedErasures
  readonly #options: PurgesOptions
  readonly #scope: TaskScope
  readonly #files: FileRewrites
  /** By queue and token. */
  readonly #erasures = new Map<string, Erasure>()

  constructor(options: PurgesOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#files = new FileRewrites(options)
    this.missed = new MissedErasures(options, this.#files, this.#scope, token =>
      [...this.#erasures.values()].some(each => each.request.token === token && !each.step),
    )
  }

  start(): void {
    const { clock, intervalMs } = this.#options
    const periodic = new PeriodicPurge(this.#options, this.#files)
    this.#scope.spawn('purge deleted jobs', async signal => {
      for (;;) {
        const pauseMs = Math.min(Math.ceil(intervalMs() / 10) || checkMs.most, checkMs.most)
        await clock.sleep(Math.max(pauseMs, checkMs.least), signal)
        this.#forgetAbandoned(erasure => erasure.step === undefined)
        await periodic.check(this.#scope)
      }
    })
  }

  poll(queue: string, request: PurgeRequest): PurgeProgress {
    const { clock, partitions, onFailure } = this.#options
    if (this.#scope.signal.aborted || !partitions.mayUnfence) return { waitsFor: 'its restart' }
    const key = `${queue} ${request.token}`
    let erasure = this.#erasures.get(key)
    if (erasure === undefined) {
      if (this.#erasures.size >= maxErasures) this.#forgetAbandoned(() => true)
      if (this.#erasures.size >= maxErasures) return { waitsFor: `${maxErasures} other erasures` }
      const scope = new TaskScope((_task, error) => onFailure(error))
      erasure = { queue, request, scope, purged: new Map(), step: undefined, polledMs: 0 }
      this.#erasures.set(key, erasure)
      this.#begin(erasure)
    } else if (erasure.step === undefined && this.#nextReplica(erasure)) this.#begin(erasure)
    erasure.polledMs = clock.monotonicMs()
    if (erasure.step !== undefined) return { waitsFor: erasure.step.waitsFor }
    // A tier serves the records as they were uploaded.
    const tiered = this.#assigned(erasure).find(
      ({ partition, endOffset }) => partition?.tier && partition.startOffset < endOffset,
    )
    if (tiered === undefined)
      return this.#options.storage.hasReplacedData?.() ? { hasReplacedData: true } : {}
    const { name, endOffset } = tiered
    return {
      waitsFor: `the deletion of the records before offset ${endOffset} of ${name}, which is tiered`,
    }
  }

  links(queue: string, signal: AbortSignal): Promise<QueueLinks> {
    return linksOf(this.#options, queue, signal)
  }

  record(request: PurgeRequest, signal: AbortSignal): Promise<RecordedPurge | null> {
    return recordErasure(this.#options, request, signal)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const scopes = [this.#scope, ...[...this.#erasures.values()].map(({ scope }) => scope)]
    await Promise.all(scopes.map(scope => scope[Symbol.asyncDispose]()))
  }

  #begin(erasure: Erasure): void {
    const { queue, request, purged } = erasure
    const erased = new ErasedRecords(queue, request)
    erasure.scope.spawn('erase jobs', async signal => {
      for (let next = this.#nextReplica(erasure); next; next = this.#nextReplica(erasure)) {
        const { name, partition, endOffset } = next
        const replica = partition && new ReplicaPurge(this.#options, partition, signal)
        erasure.step = replica ?? { waitsFor: `its replica of ${name}, which is offline` }
        if (replica && (await replica.purge(queue, erased, endOffset)))
          purged.set(partition, replica)
        else await this.#options.clock.sleep(recheckMs, signal)
      }
      // Even without a replica: the files may have the log of one that has moved away.
      erasure.step = this.#files
      // A subscription's events leave the files too, if the user has deleted them from its topic.
      const topics = [...request.ends.map(([topic]) => topic), sourceTopicOf(queue) ?? queue]
      await this.#files.rewrite(topics, signal)
      erasure.step = undefined
    })
  }

  #nextReplica(erasure: Erasure): Assigned | undefined {
    return this.#assigned(erasure).find(
      ({ partition }) => partition === undefined || erasure.purged.get(partition)?.isSame !== true,
    )
  }

  #assigned({ request }: Erasure): Assigned[] {
    const { brokerId, image, partitions } = this.#options
    return request.ends.flatMap(([name, offsets]) => {
      const topic = image().topics.byName(name)
      return (topic?.partitions ?? []).flatMap(({ replicas }, index) => {
        const endOffset = offsets[index] ?? 0
        if (topic === undefined || endOffset === 0 || !replicas.includes(brokerId)) return []
        return { name: `${name}-${index}`, partition: partitions.get(topic.id, index), endOffset }
      })
    })
  }

  #forgetAbandoned(mayGo: (erasure: Erasure) => boolean): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const [key, erasure] of this.#erasures) {
      if (nowMs - erasure.polledMs < abandonedMs || !mayGo(erasure)) continue
      this.#erasures.delete(key)
      this.#scope.spawn('stop an erasure', () => erasure.scope[Symbol.asyncDispose]())
    }
  }
}
