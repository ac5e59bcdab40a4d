// Makes a controller the writer of its history, keeps it that, and answers copies of its disks. The
// rules are in `core/writer-rules.ts`.

import { type Random, uuidFrom } from '@klamm/base'
import type { Clock, Logger } from '@klamm/base/env'
import type { MetadataImage, MetadataRecord } from '../metadata/index.ts'
import { type WriterState, writerRecord, writerStateOf } from './core/history-record.ts'
import { RoundFailed } from './core/messages.ts'
import { type ManifestName, manifestText, writerFolder } from './core/names.ts'
import { isTakeOver } from './core/owners.ts'
import type { ResolvedSettings } from './core/settings.ts'
import {
  answerMs,
  combinedFacts,
  type DiskFacts,
  type DiskPlace,
  hasMoved,
  isBehind,
  keptSinceMs,
  type Succession,
  succession,
  termJump,
  type WriterEntry,
  writerTimesMs,
  wroteLast,
} from './core/writer-rules.ts'
import type { History } from './history.ts'
import { isCorruption, NumberedObjects } from './numbered-objects.ts'

export interface WriterClaimOptions {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly settings: ResolvedSettings
  readonly place: DiskPlace
  readonly history: History
  readonly raftTerm: number
  readonly holdsLease: boolean
  readonly image: () => MetadataImage
  readonly ownDisk: () => DiskFacts
  /** Of the brokers that answer. */
  readonly disks: () => Promise<readonly DiskFacts[]>
  /** Both reject with RoundFailed unless this broker is still the controller of `raftTerm`. */
  readonly commit: (record: MetadataRecord) => Promise<void>
  readonly confirm: () => Promise<void>
}

interface Question {
  /** The entry that asks. */
  readonly entry: WriterEntry
  /** The newest manifest at that time. */
  readonly newest: ManifestName | undefined
  /** Monotonic. */
  readonly atMs: number
}

/** How often the writer checks that the entries were not deleted, in ms. */
const syncMs = 60_000
/** A read can be damaged on its way, so an entry is corrupt after this many attempts in a row. */
const maxCorruptReads = 3

export function pollMsOf({ intervalMs }: ResolvedSettings): number {
  return Math.min(Math.max(intervalMs, writerTimesMs.poll.least), writerTimesMs.poll.most)
}

/** For one term of a controller. Its methods reject with RoundFailed or ObjectStoreError. */
export class WriterClaim {
  readonly #options: WriterClaimOptions
  readonly #entries: NumberedObjects<WriterEntry>
  /** `outranked`: a later restore has continued the history, so `OwnerWatch` decides. */
  #role: 'unknown' | 'candidate' | 'writer' | 'outranked' | 'copy' = 'unknown'
  #question: Question | undefined
  #isAnswerDue = false
  /** Since when disks of an earlier release watch for the points of another cluster. */
  #watch: { readonly atMs: number; readonly wallMs: number; readonly newest: string } | undefined
  /** The monotonic times at which the last read, and the last complete one, began. */
  #readMs = 0
  #syncedMs = 0
  #corruptReads = 0
  #checking: Promise<void> | undefined
  #copy: { readonly text: string; readonly atMs: number } | undefined

  constructor(options: WriterClaimOptions) {
    this.#options = options
    this.#entries = new NumberedObjects(options.history.store, writerFolder(options.history.id))
  }

  get mayWrite(): boolean {
    return this.#role === 'writer' || this.#role === 'outranked'
  }

  /** Whether the last attempt failed only for a wait of some seconds. */
  get isAnswerDue(): boolean {
    return this.#isAnswerDue
  }

  /** For health. */
  get refusedCopy(): string | undefined {
    const copy = this.#copy
    return copy && this.#options.clock.monotonicMs() < copy.atMs + writerTimesMs.warning
      ? copy.text
      : undefined
  }

  /** A restore to this wall time must stay possible, whatever the retention is. */
  get keptSinceMs(): number {
    const [entry, wallMs] = [this.#entries.last?.value, this.#options.clock.wallMs()]
    return entry === undefined ? wallMs : keptSinceMs(entry, wallMs)
  }

  /** Resolves if this cluster may write. Otherwise call it again later. */
  async acquire(signal: AbortSignal): Promise<void> {
    this.#isAnswerDue = false
    if (this.mayWrite) return
    if (this.#role === 'copy') throw this.#refusal()
    const { clock, random, ownDisk } = this.#options
    if (this.#role === 'unknown') {
      const isNew = ownDisk().place !== 'same' && hasMoved(await this.#disks())
      if (isNew || this.#state.id === undefined) await this.#save({ id: uuidFrom(random) })
      this.#role = 'candidate'
    }
    this.#readMs = this.#syncedMs = clock.monotonicMs()
    await this.#read('sync', signal).catch((error: unknown) => {
      if (!isCorruption(error) || this.#corruptReads < maxCorruptReads) throw error
      return this.#entries.skipCorrupt(number => this.#afterCorrupt(number, signal), signal)
    })
    const { id, restoreTerm = 0 } = this.#state
    const entry = this.#entries.last?.value
    if (entry === undefined || entry.writer.restoreTerm < restoreTerm)
      await this.#takeVacant(signal)
    else if (entry.writer.restoreTerm === restoreTerm && entry.writer.id !== id)
      await this.#succeed(entry, await this.#disks(), signal)
    await this.#follow(signal)
    if (!this.mayWrite) throw replaced()
  }

  /** Call every `pollMsOf`. */
  async poll(signal: AbortSignal): Promise<void> {
    if (this.#role !== 'writer') return
    this.#checking ??= this.#check(signal).finally(() => {
      this.#checking = undefined
    })
    await this.#checking
  }

  /** Call before writing or deleting a manifest: a writer that was cut off may have a successor. */
  async confirm(signal: AbortSignal): Promise<void> {
    const { clock, settings } = this.#options
    if (clock.monotonicMs() > this.#readMs + 2 * pollMsOf(settings)) await this.poll(signal)
    if (!this.mayWrite) throw replaced()
  }

  async #disks(): Promise<DiskFacts> {
    return combinedFacts(await this.#options.disks())
  }

  async #check(signal: AbortSignal): Promise<void> {
    const beganMs = this.#options.clock.monotonicMs()
    if (beganMs < this.#syncedMs + syncMs) await this.#read('poll', signal)
    else {
      await this.#read('sync', signal)
      this.#syncedMs = beganMs
    }
    await this.#follow(signal)
    this.#readMs = beganMs
  }

  async #read(how: 'poll' | 'sync', signal: AbortSignal): Promise<void> {
    try {
      await this.#entries[how](signal)
      this.#corruptReads = 0
    } catch (error) {
      if (isCorruption(error) && ++this.#corruptReads >= maxCorruptReads) this.#role = 'candidate'
      throw error
    }
  }

  /** The successor of a corrupt entry (BAK-8). Rejects if another cluster may be the writer. */
  async #afterCorrupt(number: number, signal: AbortSignal): Promise<WriterEntry> {
    const { history, log } = this.#options
    const names = await history.manifests(signal)
    const isOwn = wroteLast(await this.#disks(), this.#term, names.at(-1))
    if (!isOwn || this.#state.isCopy || this.#isContinued(names)) {
      throw new RoundFailed(
        "the object that names the backup's writer is corrupt, and another cluster may be the " +
          `writer. If none is, ${this.#remedy}`,
      )
    }
    log.warn("replacing a corrupt object that names the backup's writer", { number: number - 1 })
    // The lost entry may have been a take-over, whose terms have jumped, or a question.
    const next = { startsOverAt: undefined, former: this.#entries.last?.value.former ?? [] }
    return {
      ...(await this.#ownEntry(next, this.#term + termJump)),
      answers: number,
    }
  }

  /** Answers the last entry if it is a question, and takes the role that it gives this cluster. */
  async #follow(signal: AbortSignal): Promise<void> {
    const { confirm, settings } = this.#options
    const { id, restoreTerm = 0 } = this.#state
    const entry = this.#entries.last?.value
    const times = { pollMs: pollMsOf(settings), retentionMs: settings.retentionMs }
    if (entry !== undefined && entry.writer.id === id) {
      const { writer, askedBy, answers, former } = entry
      const isCurrent = writer.pollMs >= times.pollMs && writer.retentionMs >= times.retentionMs
      if (askedBy !== undefined || !isCurrent) {
        // The question may be that of this cluster's next controller.
        await confirm()
        await this.#append(
          { writer: { ...writer, ...times }, answers: answers + 1, former },
          signal,
        )
      }
      if (askedBy !== undefined)
        this.#report(askedBy, 'tried to write to the backup, and was refused')
    }
    const writer = this.#entries.last?.value.writer
    if (writer?.id === id) this.#role = 'writer'
    else this.#role = (writer?.restoreTerm ?? 0) > restoreTerm ? 'outranked' : 'candidate'
    this.#question = undefined
  }

  /** The history has no writer yet, or the operator has deleted the entries to choose one. */
  async #takeVacant(signal: AbortSignal): Promise<void> {
    const facts = await this.#disks()
    const isUnmarked = facts.place === undefined
    const { restoreTerm, isCopy, hadWriter } = this.#state
    const isChosen = isCopy === true && hadWriter === true
    if (isUnmarked && !isChosen && restoreTerm === undefined && !this.#options.holdsLease)
      await this.#excludeOldWriter(signal)
    const names = facts.lastRound || isChosen ? await this.#options.history.manifests(signal) : []
    const newest = this.#isContinued(names) ? undefined : names.at(-1)
    const startsOverAt = isBehind(facts.lastRound, newest) ? newest : undefined
    await this.#take({ startsOverAt, former: [] }, startsOverAt?.term, signal)
  }

  /**
   * The disks may be a snapshot of a cluster before 0.5.0, on which an upgrade is rehearsed. Such
   * an original answers no question, and only its points show it.
   */
  async #excludeOldWriter(signal: AbortSignal): Promise<void> {
    const { clock, history, settings, ownDisk } = this.#options
    const watch = this.#watch
    if (watch === undefined || this.#readMs >= watch.atMs + answerMs(pollMsOf(settings))) {
      const names = await history.manifests(signal)
      const newest = names.at(-1)
      if (newest === undefined || this.#isContinued(names)) return
      const isNew = watch && watch.newest !== textOf(newest) && newest.timeMs > watch.wallMs
      if (isNew || newest.term >= this.#term || this.#state.isCopy) await this.#giveUp()
      if (watch !== undefined || ownDisk().wasStoppedCleanly) return
      this.#watch = { atMs: this.#readMs, wallMs: clock.wallMs(), newest: manifestText(newest) }
    }
    this.#isAnswerDue = true
    throw new RoundFailed('checking that no cluster of an earlier release writes to the backup')
  }

  async #succeed(entry: WriterEntry, facts: DiskFacts, signal: AbortSignal): Promise<void> {
    const { clock, history, holdsLease, place, log } = this.#options
    const { id = '', isCopy = false } = this.#state
    const self = { ...facts, id, term: this.#term, holdsLease, wallMs: clock.wallMs() }
    const asked = this.#question?.entry.writer.id === entry.writer.id ? this.#question : undefined
    if (asked !== undefined) {
      if (isCopy || entry.answers > asked.entry.answers) await this.#giveUp()
      this.#awaitSilence(asked, succession(entry, self, asked.newest))
    }
    const names = await history.manifests(signal)
    const newest = names.at(-1)
    const next = succession(entry, self, newest)
    // Points show that a controller runs, also if it does not answer.
    const isSilent = asked !== undefined && textOf(asked.newest) === textOf(newest)
    if (!holdsLease && (isCopy || (next.silenceMs > 0 && !isSilent))) {
      await this.#append({ ...entry, askedBy: place.name }, signal)
      this.#question = { entry, newest, atMs: clock.monotonicMs() }
      if (isCopy) await this.#giveUp()
      this.#awaitSilence(this.#question, next)
    }
    if (this.#isContinued(names))
      return this.#take({ ...next, startsOverAt: undefined }, undefined, signal)
    await this.#take(next, Math.max(entry.writer.term, newest?.term ?? 0), signal)
    if (next.former.at(-1)?.id !== entry.writer.id)
      this.#report(entry.writer.name, 'had taken over the backup, and is now refused')
    else if (next.startsOverAt !== undefined)
      log.warn('continuing the backup from data directories that are older than its newest point')
  }

  #awaitSilence({ entry, atMs }: Question, { silenceMs }: Succession): void {
    const leftMs = atMs + silenceMs - this.#readMs
    if (leftMs <= 0) return
    this.#isAnswerDue = silenceMs < writerTimesMs.outdated
    const wait = `waiting ${Math.ceil(leftMs / 1_000)} s for an answer from ${entry.writer.name}`
    if (this.#isAnswerDue)
      throw new RoundFailed(`the data directories have moved or are a copy: ${wait}`)
    throw new RoundFailed(
      `the data directories are older than the backup: ${wait}. If that cluster is lost, ` +
        `"klamm restore" has its later writes; to go on without them now, ${this.#remedy}`,
    )
  }

  async #take(
    next: Omit<Succession, 'silenceMs'>,
    aboveTerm: number | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    await this.#append(await this.#ownEntry(next, aboveTerm), signal)
  }

  /** The rounds then have terms above `aboveTerm`. */
  async #ownEntry(
    { startsOverAt, former }: Omit<Succession, 'silenceMs'>,
    aboveTerm: number | undefined,
  ): Promise<WriterEntry> {
    const { raftTerm, place, settings, confirm } = this.#options
    const { id = '', restoreTerm = 0, isCopy } = this.#state
    const term = Math.max(this.#term, aboveTerm === undefined ? 0 : aboveTerm + termJump)
    const at = startsOverAt && { term: startsOverAt.term, round: startsOverAt.round }
    if (aboveTerm !== undefined || isCopy)
      await this.#save({
        termOffset: term - raftTerm,
        isCopy: false,
        ...(at && { startOver: { term, at } }),
      })
    await confirm()
    const { retentionMs } = settings
    const writer = {
      id,
      name: place.name,
      restoreTerm,
      term,
      pollMs: pollMsOf(settings),
      retentionMs,
    }
    return { writer, answers: 0, former }
  }

  /** A copy stays one, so that it does not take over while the original is down. */
  async #giveUp(): Promise<never> {
    await this.#save({ isCopy: true, hadWriter: this.#entries.last !== undefined })
    this.#role = 'copy'
    const refusal = this.#refusal()
    this.#options.log.error('the backup refuses this cluster', { problem: refusal.message })
    throw refusal
  }

  #refusal(): RoundFailed {
    const owner = this.#entries.last?.value.writer.name
    const problem =
      `this cluster runs on a copy of the data directories of ${owner ?? 'a cluster'}, which ` +
      'owns the backup. Give it another backup URL, or make it with "klamm restore --clone"'
    const choice = `. To make it the owner, stop both, ${this.#remedy}, and start this one`
    return new RoundFailed(owner === undefined ? problem : problem + choice)
  }

  #report(copy: string, what: string): void {
    const text = `a copy of this cluster's data directories ${what}`
    this.#options.log.warn(text, { copy })
    this.#copy = { text: `${text} (${copy})`, atMs: this.#options.clock.monotonicMs() }
  }

  /** Whether a restore has begun another owner after this one. */
  #isContinued(names: readonly ManifestName[]): boolean {
    const term = this.#term
    return names.some(name => isTakeOver(name) && name.term > term)
  }

  async #append(entry: WriterEntry, signal: AbortSignal): Promise<void> {
    await this.#entries.append(entry, signal)
    await this.#entries.trim(signal)
  }

  #save(change: WriterState): Promise<void> {
    return this.#options.commit(writerRecord({ ...this.#state, ...change }))
  }

  get #state(): WriterState {
    return writerStateOf(this.#options.image())
  }

  get #term(): number {
    return this.#options.raftTerm + (this.#state.termOffset ?? 0)
  }

  get #remedy(): string {
    const { id, store } = this.#options.history
    return `delete the folder ${writerFolder(id)} in ${store.location}`
  }
}

function replaced(): RoundFailed {
  return new RoundFailed('another copy of the data directories has taken over the backup')
}

function textOf(name: ManifestName | undefined): string | undefined {
  return name && manifestText(name)
}
