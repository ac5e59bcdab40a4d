// On the active controller, reads back the objects of the newest restore point at a low rate, and
// marks those that are missing or corrupt. The next round uploads them again (BAK-6,
// docs/internals/design/backup.md#verification).

import type { Random } from '@klamm/base'
import { type Clock, type Logger, LogThrottle, ObjectStoreError, TaskScope } from '@klamm/base/env'
import type { MetadataImage } from '../metadata/index.ts'
import { defectsText } from './core/defects.ts'
import { RoundFailed, type Verdict } from './core/messages.ts'
import type { ResolvedSettings } from './core/settings.ts'
import { sizeOf } from './core/upload-plan.ts'
import { DamageMarker } from './damage-marker.ts'
import type { ManifestWriter } from './manifest-writer.ts'
import { VerificationPass } from './verification-pass.ts'

export interface VerifierOptions {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly settings: ResolvedSettings
  readonly image: () => MetadataImage
  /** Undefined unless this broker is the active controller, and has read the newest manifest. */
  readonly manifests: () => ManifestWriter | undefined
  /** Resolves after a new point, or when several attempts have failed. */
  readonly makePoint: (signal: AbortSignal) => Promise<void>
  readonly onFailure: (error: unknown) => void
}

/** A step lasts one interval of the backup, and at most this long. */
const maxStepMs = 10_000
/**
 * Multiples of `verifyReads`. One missing object often means many, so the search is fast until a
 * pass finds no new one.
 */
const rates = { idle: 1 / 8, busy: 1, repairing: 32 }
/** Downloads cost money outside the store's region. A step earns bytes, which can be saved up. */
const downloads = { stepBytes: 64 * 1024, savedBytes: 64 * 1024 * 1024 }
/** Reads fail for a moment in every store. */
const failureGraceMs = 60_000

const lostRemedy = 'put the objects back, or delete the records up to the last of these offsets'

export class Verifier implements AsyncDisposable {
  readonly #options: VerifierOptions
  readonly #scope: TaskScope
  readonly #errors: LogThrottle
  /** From the last controller. It stands in until this broker has verified anything itself. */
  #received: Verdict = {}
  /** The catalogue that is being verified. */
  #manifests: ManifestWriter | undefined
  /** The newest manifest at the last step. The cluster is idle while it stays the same. */
  #basis: unknown
  #readsLeft = 0
  #downloadBytes = downloads.savedBytes
  /** Whether a mark has changed since the last step, so that a round should run at once. */
  #wantsPoint = false
  /** Whether this pass or the one before has found damage. */
  #isRepairing = false
  /** A backup that was never verified is read at the busy rate, but only once. */
  #hasEndedPass = false
  /** Set while reads fail, with the monotonic time of the first failure. */
  #failure: { readonly problem: string; readonly sinceMs: number } | undefined

  constructor(options: VerifierOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#errors = new LogThrottle(options.clock, failureGraceMs)
  }

  start(): void {
    this.#scope.spawn('backup verification', signal => this.#run(signal))
  }

  /** Takes the verdict out of a controller's status. */
  received({ verifiedMs, damage, incomplete }: Verdict): void {
    this.#received = { verifiedMs, damage, incomplete }
  }

  verdict(): Verdict {
    const manifests = this.#options.manifests()
    if (manifests === undefined) return this.#received
    this.#adopt(manifests)
    const { defects, verification } = manifests
    const lost = defectsText(defects.filter(({ kind }) => kind === 'lost'))
    const unrepaired = defectsText(defects.filter(({ kind }) => kind === 'unrepaired'))
    return {
      verifiedMs: verification.verifiedMs,
      damage:
        (lost && `${lost}: ${lostRemedy}`) ?? unrepaired ?? verification.damage ?? this.#stall,
      incomplete: defectsText(defects.filter(({ kind }) => kind === 'stale')),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  get #stall(): string | undefined {
    const failure = this.#failure
    const nowMs = this.#options.clock.monotonicMs()
    return failure && nowMs - failure.sinceMs >= failureGraceMs ? failure.problem : undefined
  }

  /** The last controller may have learned more after its last manifest. */
  #adopt(manifests: ManifestWriter): void {
    if (manifests === this.#manifests) return
    const stored = manifests.verification
    const { verifiedMs = 0, damage = stored.damage } = this.#received
    manifests.verification = {
      verifiedMs: Math.max(verifiedMs, stored.verifiedMs ?? 0) || undefined,
      damage,
      pass: damage === undefined ? stored.pass : undefined,
    }
    this.#manifests = manifests
    this.#failure = undefined
    this.#isRepairing = false
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#nextStep(signal)
      const manifests = this.#options.manifests()
      if (manifests === undefined) this.#manifests = undefined
      if (manifests?.point === undefined) continue
      this.#adopt(manifests)
      try {
        await this.#verify(manifests, signal)
      } catch (error) {
        if (!(error instanceof RoundFailed)) throw error
      }
    }
  }

  async #nextStep(signal: AbortSignal): Promise<void> {
    const { clock, settings, manifests, makePoint } = this.#options
    const wantsPoint = this.#wantsPoint && manifests() !== undefined
    this.#wantsPoint = false
    if (wantsPoint) await makePoint(signal)
    await clock.sleep(Math.min(settings.intervalMs, maxStepMs), signal)
    const { basis, verification } = manifests() ?? {}
    const isNew = verification?.verifiedMs === undefined && !this.#hasEndedPass
    const rate = isNew || basis !== this.#basis ? 'busy' : 'idle'
    this.#basis = basis
    this.#readsLeft = Math.ceil(
      settings.verifyReads * rates[this.#isRepairing ? 'repairing' : rate],
    )
    this.#downloadBytes = Math.min(downloads.savedBytes, this.#downloadBytes + downloads.stepBytes)
  }

  /** Rejects with RoundFailed if this broker's term ends first. */
  async #verify(manifests: ManifestWriter, signal: AbortSignal): Promise<void> {
    const { clock, random, log, image } = this.#options
    const { history, chain } = manifests
    const catalogue = manifests.catalogue.written
    const { beganMs, position } = manifests.verification.pass ?? { beganMs: clock.wallMs() }
    const wasWhole = manifests.isWhole
    let bytes = chain.reduce((sum, { length }) => sum + length, 0)
    for (const { extents } of catalogue.values()) bytes += sizeOf(extents)
    // Chance picks the downloads, so that every object gets its turn without any stored state.
    const share = this.#downloadBytes / Math.max(1, bytes)
    let isClean = true
    const found = (problem: string): void => {
      const { verifiedMs } = manifests.verification
      manifests.verification = { verifiedMs, damage: problem }
      manifests.doubtsClaim = true
      isClean = false
      this.#wantsPoint = this.#isRepairing = true
      this.#errors.log(suppressed => log.error('the backup is damaged', { problem, suppressed }))
    }
    const paced = <T>(read: () => Promise<T>) => this.#paced(manifests, read, signal)
    const marker = new DamageMarker({ manifests, image, paced, signal })
    await new VerificationPass({
      ...{ history, catalogue, chain, position, paced, signal },
      mayDownload: length =>
        this.#downloads(length, share >= 1 || random.chance(Math.max(0, share))),
      onBadClaim: found,
      onBadManifest: (text, problem) => {
        if (manifests.endChainWith(text)) found(problem)
      },
      onBadPiece: async (id, piece, problem) => {
        if (await marker.mark(id, piece)) found(problem)
      },
      onReturned: (id, extent) => {
        if (marker.unmark(id, extent)) this.#wantsPoint = true
      },
      onPosition: position => {
        if (isClean)
          manifests.verification = { ...manifests.verification, pass: { beganMs, position } }
      },
    }).run()
    if (!isClean) return
    this.#isRepairing = false
    this.#hasEndedPass = true
    const { verifiedMs, damage } = manifests.verification
    // Until the repair is in a point, only the marks stand for the damage.
    const isVerified = wasWhole && manifests.isWhole
    if (isVerified && damage !== undefined) {
      log.info('the backup is repaired')
      // The newest manifest still has the finding, which a restart would report again.
      manifests.outdate()
      this.#wantsPoint = true
    }
    manifests.verification = {
      verifiedMs: isVerified ? Math.floor(beganMs) : verifiedMs,
      damage: isVerified ? undefined : damage,
    }
  }

  #downloads(bytes: number, isChosen: boolean): boolean {
    if (!isChosen || this.#downloadBytes <= 0) return false
    this.#downloadBytes -= bytes
    return true
  }

  async #paced<T>(manifests: ManifestWriter, read: () => Promise<T>, signal: AbortSignal) {
    const { clock, manifests: current } = this.#options
    const checkTerm = (): void => {
      if (current() !== manifests) throw new RoundFailed('the controller changed')
    }
    for (;;) {
      if (this.#readsLeft === 0) await this.#nextStep(signal)
      checkTerm()
      this.#readsLeft -= 1
      try {
        const result = await read()
        checkTerm()
        this.#failure = undefined
        return result
      } catch (error) {
        if (!(error instanceof ObjectStoreError)) throw error
        const sinceMs = this.#failure?.sinceMs ?? clock.monotonicMs()
        this.#failure = { problem: error.message, sinceMs }
        this.#readsLeft = 0
      }
    }
  }
}
