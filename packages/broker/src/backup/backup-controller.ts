// Runs rounds and collections while this broker is the active controller.

import { assert, Backoff, type Random, uuidFrom } from '@klamm/base'
import {
  type Clock,
  type Logger,
  Notifier,
  type ObjectStore,
  ObjectStoreError,
  TaskScope,
} from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { MetadataImage, MetadataRecord } from '../metadata/index.ts'
import { hasRequiredLevels } from '../metadata/records/features.ts'
import { ensureClaim, foreignPrefix, readClaim } from './claim.ts'
import { collect, takenOver } from './collector.ts'
import { historyOf, writerStateOf } from './core/history-record.ts'
import { RoundFailed, type RoundStatus } from './core/messages.ts'
import type { Round } from './core/names.ts'
import type { ResolvedSettings } from './core/settings.ts'
import type { DiskFacts, DiskPlace } from './core/writer-rules.ts'
import { History } from './history.ts'
import { ManifestWriter } from './manifest-writer.ts'
import { OwnerWatch } from './owner-watch.ts'
import { type Ask, Rounds, servingBrokers } from './rounds.ts'
import { pollMsOf, WriterClaim } from './writer-claim.ts'

export interface BackupControllerOptions {
  readonly brokerId: number
  readonly clusterId: string
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly store: ObjectStore
  readonly settings: ResolvedSettings
  readonly image: () => MetadataImage
  /** The Raft term, while this broker is the active controller. */
  readonly activeTerm: () => number | undefined
  /** Resolves to whether a majority still follows this broker. */
  readonly leads: () => Promise<boolean>
  /** Set for a broker that may write to its history only while it holds the lease. */
  readonly lease?: { readonly isValid: boolean; readonly isShared?: boolean } | undefined
  readonly place: DiskPlace
  readonly ownDisk: () => DiskFacts
  /** Commits a metadata record. Rejects with KafkaError. */
  readonly commit: (record: MetadataRecord) => Promise<void>
  readonly ask: Ask
  readonly status: () => RoundStatus
  readonly onStatus: (status: RoundStatus) => void
  readonly onFailure: (error: unknown) => void
}

/** How often a broker checks whether it has become the controller, in ms. */
const standbyMs = 1_000
/** `now` gives up after this many rounds without a point. */
const maxAttempts = 6
/** After this many failures to read the newest manifest, it is taken to be lost. */
const maxUnreadable = 3
/** How often the controller checks that the prefix was not emptied, in ms. */
const claimCheckMs = 60_000

/** What a controller knows during one Raft term. */
interface Term {
  readonly raftTerm: number
  /** The term of its rounds. */
  term: number
  writer?: WriterClaim | undefined
  /** The last round that has begun. It never goes back, because objects are named by it. */
  round: number
  /** How often the newest manifest could not be read. */
  unreadableCount: number
  /** Both are unset until the newest manifest has been read. */
  rounds?: Rounds | undefined
  owners?: OwnerWatch | undefined
  /** The monotonic time from which the claim is to be read again. */
  claimMs: number
  /** Set if the history is read again, when it may have manifests of this term. */
  isReopened?: boolean
  /** The monotonic time before which no collection starts. */
  collectMs: number
  /** The term of the oldest manifest when the lease markers of earlier terms were last deleted. */
  oldestTerm?: number
  /** Set for good once another copy of the cluster has continued the history. */
  takenOver?: ObjectStoreError
}

/** A caller of `now`. */
interface Waiter {
  /** The rounds that began after the call, and failed. */
  attempts: number
  readonly isLast: boolean
  readonly resolve: () => void
}

export class BackupController implements AsyncDisposable {
  readonly #options: BackupControllerOptions
  readonly #scope: TaskScope
  readonly #wanted: Notifier
  readonly #waiters = new Set<Waiter>()
  #term: Term | undefined
  #loggedProblem: string | undefined

  constructor(options: BackupControllerOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#wanted = new Notifier(options.clock)
  }

  start(): void {
    this.#scope.spawn('backup', signal => this.#run(signal))
    this.#scope.spawn('backup writer', signal => this.#answerCopies(signal))
  }

  /**
   * Resolves after a new point, or when several attempts have failed. If it may be the cluster's
   * last, its round also looks for other owners of the history.
   */
  async now(isLast: boolean, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const waiter = { attempts: 0, isLast, resolve }
    const onAbort = (): void => reject(signal.reason)
    signal.addEventListener('abort', onAbort)
    this.#waiters.add(waiter)
    this.#wanted.notify()
    try {
      await promise
    } finally {
      signal.removeEventListener('abort', onAbort)
      this.#waiters.delete(waiter)
    }
  }

  /** Undefined until this broker, as the active controller, has read the newest manifest. */
  get rounds(): Rounds | undefined {
    // Another holder of the lease may have written and deleted objects since.
    if (this.#options.lease?.isValid === false) return undefined
    const term = this.#term
    return term?.writer?.mayWrite && term.raftTerm === this.#options.activeTerm()
      ? term.rounds
      : undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, random, settings } = this.#options
    const { intervalMs } = settings
    const backoff = new Backoff({ initialMs: Math.min(100, intervalMs), maxMs: intervalMs }, random)
    for (;;) {
      const waiters = [...this.#waiters]
      const beganMs = clock.monotonicMs()
      const term = this.#currentTerm()
      const isLast = waiters.some(waiter => waiter.isLast)
      const isDone = term !== undefined && (await this.#round(term, isLast, signal))
      if (isDone || term === undefined) backoff.succeeded()
      for (const waiter of waiters) {
        if (!term?.writer?.isAnswerDue) waiter.attempts += 1
        if (!isDone && waiter.attempts < maxAttempts) continue
        if (term === undefined) this.#failed('this broker is no longer the controller')
        this.#waiters.delete(waiter)
        waiter.resolve()
      }
      // Deletion and the cleaner get their turn also after a slow round.
      let pauseMs = Math.max(intervalMs / 10, beganMs + intervalMs - clock.monotonicMs())
      if (!isDone) pauseMs = term === undefined ? Math.min(standbyMs, intervalMs) : backoff.failed()
      if (term?.writer?.isAnswerDue) pauseMs = Math.min(pauseMs, standbyMs)
      if (this.#waiters.size > 0) pauseMs = isDone ? 0 : Math.min(pauseMs, 200)
      await this.#wanted.wait(pauseMs, signal)
    }
  }

  /** Beside the rounds, which can be long and far apart. */
  async #answerCopies(signal: AbortSignal): Promise<void> {
    const { clock, settings, activeTerm, lease } = this.#options
    for (;;) {
      await clock.sleep(pollMsOf(settings), signal)
      const { writer, raftTerm } = this.#term ?? {}
      if (!writer?.mayWrite || raftTerm !== activeTerm() || lease?.isValid === false) continue
      const before = writer.refusedCopy
      await writer.poll(signal).catch((error: unknown) => {
        if (!(error instanceof RoundFailed || error instanceof ObjectStoreError)) throw error
      })
      if (!writer.mayWrite || writer.refusedCopy !== before) this.#wanted.notify()
    }
  }

  #currentTerm(): Term | undefined {
    const term = this.#options.activeTerm()
    if (term === undefined) this.#term = undefined
    else if (term !== this.#term?.raftTerm) {
      assert(term > (this.#term?.raftTerm ?? -1), 'terms only rise')
      const { termOffset = 0 } = writerStateOf(this.#options.image())
      this.#term = {
        raftTerm: term,
        term: term + termOffset,
        round: 0,
        unreadableCount: 0,
        claimMs: 0,
        collectMs: 0,
      }
    }
    return this.#term
  }

  /** Resolves to whether the newest point is now current. */
  async #round(term: Term, isLast: boolean, signal: AbortSignal): Promise<boolean> {
    const { clock, ask, image, status, onStatus, log, lease } = this.#options
    term.round += 1
    let round: Round = { term: term.term, round: term.round }
    const beganMs = clock.monotonicMs()
    let isDone = false
    try {
      if (term.takenOver !== undefined) throw term.takenOver
      this.#requireLease()
      // No later round would notice that the prefix was emptied.
      if (isLast) term.claimMs = 0
      await this.#checkClaim(term, signal)
      if (term.rounds !== undefined && !term.writer?.mayWrite) {
        term.rounds = undefined
        term.owners = undefined
        term.isReopened = true
      }
      term.rounds ??= await this.#open(term, signal)
      round = { ...round, term: term.term }
      const { manifests } = term.rounds
      term.owners ??= new OwnerWatch(clock, manifests, lease !== undefined)
      await term.owners.beforeRound(round, isLast, signal)
      await term.rounds.run(round, signal)
      await term.owners.afterRound(signal)
      if (term.owners.isContested(round)) throw takenOver(manifests.history)
      const pointMs = term.rounds.manifests.point?.timeMs
      onStatus({
        pointMs,
        ageMs: clock.monotonicMs() - beganMs,
        problem: undefined,
        refusedCopy: term.writer?.refusedCopy,
      })
      if (this.#loggedProblem !== undefined) log.info('the backup makes restore points again')
      this.#loggedProblem = undefined
      isDone = true
    } catch (error) {
      if (!(error instanceof RoundFailed || error instanceof ObjectStoreError)) throw error
      term.claimMs = 0
      this.#failed(error.message)
    }
    // A broker that misses this ends its hold and pins by their time limits.
    for (const id of servingBrokers(image())) ask(id, 'end', round, status()).catch(() => {})
    // Also after a failure: the store may be full.
    if (term.takenOver === undefined) this.#collectIfDue(term)
    return isDone
  }

  #failed(problem: string): void {
    const { clock, status, onStatus, log, settings } = this.#options
    const before = status()
    const pointMs = this.#term?.rounds?.manifests.point?.timeMs ?? before.pointMs
    // After a start, nothing says that the cluster equalled the point later than at its own time.
    const isUnconfirmed = before.pointMs === undefined && pointMs !== undefined
    const ageMs = Math.max(before.ageMs, isUnconfirmed ? clock.wallMs() - pointMs : 0)
    onStatus({ pointMs, ageMs, problem, refusedCopy: this.#term?.writer?.refusedCopy })
    // An instance without its lease logs that itself.
    if (this.#options.lease?.isValid === false) return
    // Single failures are part of every deploy, but an untrusted certificate stays untrusted.
    const mayPass = before.ageMs < 2 * settings.intervalMs && !problem.includes('certificate')
    if (mayPass || this.#loggedProblem !== undefined) return
    this.#loggedProblem = problem
    log.warn('the backup makes no restore point', { problem })
  }

  /** The claim has no checksum, so a corrupt read of it must not last either. */
  async #checkClaim(term: Term, signal: AbortSignal): Promise<void> {
    const { clock, store, clusterId, log } = this.#options
    if (clock.monotonicMs() < term.claimMs) return
    if (term.rounds !== undefined) {
      const claim = await readClaim(store, signal)
      if (claim === undefined) {
        log.error('the backup was deleted from its store')
        term.writer = undefined
        term.unreadableCount = maxUnreadable
      } else if (claim.clusterId !== clusterId) throw foreignPrefix(store, claim)
      else if (claim.storeId !== term.rounds.storeId) {
        // Another store is at the URL, as when a mount returns. Its catalogue may have the tiers.
        term.writer = undefined
        term.unreadableCount = 0
      }
    }
    term.claimMs = clock.monotonicMs() + claimCheckMs
  }

  async #open(term: Term, signal: AbortSignal): Promise<Rounds> {
    const { clusterId, store, random, image, settings, log, lease } = this.#options
    if (image().cluster.brokers.size === 0 || !hasRequiredLevels(image()))
      throw new RoundFailed('the cluster is starting')
    const { storeId } = await ensureClaim(store, { clusterId, storeId: uuidFrom(random) }, signal)
    const history = new History(store, historyOf(image()))
    const writer = term.writer ?? this.#writerClaim(term, history)
    term.writer = writer
    await writer.acquire(signal)
    const { termOffset = 0, startOver } = writerStateOf(image())
    term.term = term.raftTerm + termOffset
    if (lease !== undefined) await history.markLeased(term.term, signal)
    const isLost = term.unreadableCount >= maxUnreadable
    const listed = await history.manifests(signal)
    const isForked = (listed.at(-1)?.term ?? 0) < (startOver?.term ?? 0)
    const at = isForked ? startOver?.at : undefined
    const startsOver =
      isLost || isForked ? { image: image(), wallMs: this.#options.clock.wallMs(), at } : undefined
    if (isLost) log.error('the newest restore point is unreadable: uploading everything again')
    try {
      // After the prefix was emptied, this term may have written manifests that lack their data.
      const options = { settings, term: term.term + (term.isReopened ? 1 : 0), startsOver }
      const manifests = await ManifestWriter.open(history, listed, options, signal)
      const confirm = (): Promise<void> => this.#confirmWriter(term, signal)
      return new Rounds({ ...this.#options, storeId, manifests, confirm })
    } catch (error) {
      const code = error instanceof ObjectStoreError ? error.code : undefined
      if (code === 'missing' || code === 'corrupt') term.unreadableCount += 1
      throw error
    }
  }

  #writerClaim(term: Term, history: History): WriterClaim {
    const { activeTerm, commit, lease } = this.#options
    const { raftTerm } = term
    return new WriterClaim({
      ...this.#options,
      history,
      raftTerm,
      holdsLease: lease !== undefined && !lease.isShared,
      disks: () => this.#disks({ term: term.term, round: term.round }),
      confirm: () => this.#confirm(term),
      async commit(record) {
        if (activeTerm() !== raftTerm) throw new RoundFailed('the controller changed')
        await commit(record).catch((error: unknown) => {
          throw error instanceof KafkaError ? new RoundFailed(error.message) : error
        })
      },
    })
  }

  /** After a start, brokers that have stopped are still unfenced, so only its own must answer. */
  async #disks(round: Round): Promise<DiskFacts[]> {
    const { brokerId, ask, image, status } = this.#options
    const answers = [...new Set([brokerId, ...servingBrokers(image())])].map(id =>
      ask(id, 'disk', round, status()).catch((error: unknown) => {
        if (id === brokerId || !(error instanceof RoundFailed)) throw error
        return []
      }),
    )
    return (await Promise.all(answers)).flat()
  }

  async #confirmWriter(term: Term, signal: AbortSignal): Promise<void> {
    await term.writer?.confirm(signal)
    await this.#confirm(term)
  }

  async #confirm({ raftTerm }: Term): Promise<void> {
    const { leads, activeTerm } = this.#options
    if (!(await leads()) || activeTerm() !== raftTerm)
      throw new RoundFailed('the controller changed')
    this.#requireLease()
  }

  /** A successor may have restored the newest point, so this instance must add or delete none. */
  #requireLease(): void {
    if (this.#options.lease?.isValid !== false) return
    throw new RoundFailed('this instance does not hold the lease of the backup')
  }

  #collectIfDue(term: Term): void {
    const { clock, random, settings, log, lease } = this.#options
    const manifests = term.rounds?.manifests
    if (manifests === undefined || clock.wallMs() < manifests.expiryMs) return
    if (clock.monotonicMs() < term.collectMs) return
    term.collectMs = Number.POSITIVE_INFINITY
    const collection = {
      history: manifests.history,
      term: term.term,
      basis: manifests.basis,
      oldestMs: Math.min(clock.wallMs() - settings.retentionMs, term.writer?.keptSinceMs ?? 0),
      seed: random.below(2 ** 31),
    }
    this.#scope.spawn('backup collection', async signal => {
      try {
        const oldest = await collect(
          { ...collection, confirm: () => this.#confirmWriter(term, signal) },
          signal,
        )
        if (oldest !== undefined) manifests.expiredBefore(oldest)
        if (lease !== undefined && oldest !== undefined && oldest.term !== term.oldestTerm) {
          await manifests.history.deleteOldMarkers(signal)
          term.oldestTerm = oldest.term
        }
      } catch (error) {
        if (!(error instanceof RoundFailed || error instanceof ObjectStoreError)) throw error
        if (error instanceof ObjectStoreError && error.code === 'foreign') term.takenOver = error
        // The next holder of the lease deletes them.
        if (lease?.isValid !== false)
          log.warn('cannot delete expired restore points', { problem: error.message })
      }
      term.collectMs = clock.monotonicMs() + settings.chainMs / 4
    })
  }
}
