// A leader's requests about its tiered partitions, and the active controller's answers.

import { NetworkError, TimeoutError } from '@klamm/base/env'
import { errorCodes, KafkaError, Tiers } from '@klamm/protocol'
import { decode, encode } from '../backup/codec.ts'
import type { StoredLog } from '../backup/core/catalogue.ts'
import { tierEndOf } from '../backup/core/damage.ts'
import type { Rounds } from '../backup/rounds.ts'
import { advanceTiers, type MetadataImage, type TierChange } from '../metadata/index.ts'
import type { ControllerChannel } from '../network/controller-channel.ts'
import { logIdOf } from '../partition/replica-id.ts'
import type { ControllerDriver } from '../quorum/controller-driver.ts'

/** Requests where the store has a partition's batches. */
interface Describe {
  readonly kind: 'describe'
  /** From `logIdOf`. */
  readonly id: string
  /** A controller that is behind this offset may not know the extents of the leader's tier. */
  readonly metadataOffset: number
}

/** `offload` raises the ends only as far as the store has the records; `delete` needs no store. */
interface Advance {
  readonly kind: 'offload' | 'delete'
  readonly changes: readonly TierChange[]
}

interface Description {
  /** The history whose data folder has the objects. */
  readonly history: string
  /** As in the newest manifest. Undefined if that has no record of the partition. */
  readonly stored: StoredLog | undefined
}

/** The controller or the store cannot be reached now. */
export class TierUnavailable extends Error {
  override readonly name = 'TierUnavailable'
}

export interface TierRequestsOptions {
  readonly image: () => MetadataImage
  readonly channel: Pick<ControllerChannel, 'request'>
  readonly controller: () => Pick<ControllerDriver, 'run' | 'isActive'>
  readonly rounds: () => Rounds | undefined
}

const timeoutMs = 5_000
const changesPerRequest = 1_000

/** The requests reject with TierUnavailable. */
export class TierRequests {
  readonly #options: TierRequestsOptions

  constructor(options: TierRequestsOptions) {
    this.#options = options
  }

  async describe(id: string, signal: AbortSignal): Promise<Description> {
    const metadataOffset = this.#options.image().position.offset
    const reply = await this.#ask({ kind: 'describe', id, metadataOffset }, signal)
    if (reply) return reply
    throw new TierUnavailable('the controller has not read the newest restore point')
  }

  async advance(
    kind: Advance['kind'],
    all: readonly TierChange[],
    signal: AbortSignal,
  ): Promise<void> {
    for (let i = 0; i < all.length; i += changesPerRequest) {
      await this.#ask({ kind, changes: all.slice(i, i + changesPerRequest) }, signal)
    }
  }

  /** Rejects with KafkaError. */
  async answer(body: Uint8Array): Promise<Uint8Array> {
    const { image } = this.#options
    const request = decode<Describe | Advance>(body)
    const controller = this.#options.controller()
    const rounds = this.#options.rounds()
    if (request.kind !== 'describe') {
      const { kind, changes } = request
      const allowed =
        kind === 'delete' ? changes : changes.flatMap(each => stored(each, rounds, image()))
      return encode(await controller.run(decider => advanceTiers(decider.image, allowed)))
    }
    if (!controller.isActive || image().position.offset < request.metadataOffset) {
      throw new KafkaError('NOT_CONTROLLER', 'this broker is not the active controller')
    }
    const manifests = rounds?.manifests
    return encode(
      manifests && {
        history: manifests.history.id,
        stored: manifests.catalogue.written.get(request.id),
      },
    )
  }

  async #ask(request: Describe | Advance, signal: AbortSignal): Promise<Description | undefined> {
    const options = { timeoutMs, signal, errorOf: (each: { errorCode: number }) => each.errorCode }
    try {
      const body = encode(request)
      const response = await this.#options.channel.request(Tiers, 0, { body }, options)
      if (response.errorCode === errorCodes.NONE) return decode(response.body)
      throw new TierUnavailable(`the controller answered with error ${response.errorCode}`)
    } catch (error) {
      const isExpected = [NetworkError, TimeoutError, KafkaError].some(
        type => error instanceof type,
      )
      throw isExpected ? new TierUnavailable((error as Error).message) : error
    }
  }
}

/**
 * The part of an offload that a manifest of this term names (TIER-1). One that the controller has
 * only read is not enough, because a deposed controller's last manifest can still supersede it.
 */
function stored(
  change: TierChange,
  rounds: Rounds | undefined,
  image: MetadataImage,
): TierChange[] {
  const id = logIdOf(change)
  // The disk may have the only intact copy.
  if (rounds?.manifests.catalogue.mayOffload(id, tierEndOf(image, id)) === false) return []
  const log =
    rounds?.epochOf(id) === change.leaderEpoch
      ? rounds.manifests.catalogue.written.get(id)
      : undefined
  if (log === undefined) return []
  const startOffset = Math.max(change.tier.startOffset, log.startOffset)
  const { endOffset, lastEpoch } = change.tier.endOffset <= log.endOffset ? change.tier : log
  if (endOffset <= startOffset) return []
  return [{ ...change, tier: { startOffset, endOffset, lastEpoch } }]
}
