// Matches subscription patterns against all topic names in the background. The resolver handles one
// pattern at a time, and does a limited amount of work per event loop iteration.

import type { MetadataImage } from '../../metadata/index.ts'
import type { PatternRequest } from './core/consumer/types.ts'
import { compilePattern } from './topic-pattern.ts'

/**
 * Limit on the matching work per event loop iteration, measured as pattern size times topic name
 * length. At least one name is checked in each iteration.
 */
const stepsPerTurn = 200_000

export interface PatternResolverOptions {
  readonly image: () => MetadataImage
  /**
   * Returns a number that changes whenever topics or permissions may have changed; see
   * `GroupContext`.
   */
  readonly metadataVersion: () => number
  /** Resolves in a later event loop iteration. */
  readonly nextTurn: () => Promise<void>
  /** Whether a member of the group still subscribes to the pattern. */
  readonly isInUse: (request: PatternRequest) => boolean
}

export interface Resolution {
  readonly topics: ReadonlySet<string>
  /** The metadata version that `topics` reflects. */
  readonly version: number
}

/**
 * A member may change its pattern faster than the resolver can match it. Requests for outdated
 * patterns are skipped, so that they neither pile up nor delay other groups.
 */
export class PatternResolver {
  readonly #options: PatternResolverOptions
  /** The latest pending request for each pattern of each group. */
  readonly #latest = new Map<string, PatternRequest>()
  #last: Promise<unknown> = Promise.resolve()

  constructor(options: PatternResolverOptions) {
    this.#options = options
  }

  /**
   * Matches the pattern against all topics. Resolves with undefined if the request is outdated, and
   * rejects with `signal.reason` if the signal aborts.
   */
  resolve(request: PatternRequest, signal: AbortSignal): Promise<Resolution | undefined> {
    const key = JSON.stringify([request.groupId, request.pattern])
    this.#latest.set(key, request)
    const resolution = this.#last.then(() => {
      if (this.#latest.get(key) !== request) return undefined
      this.#latest.delete(key)
      return this.#options.isInUse(request) ? this.#match(request, signal) : undefined
    })
    this.#last = resolution.catch(() => {})
    return resolution
  }

  async #match({ pattern, mayDescribe }: PatternRequest, signal: AbortSignal): Promise<Resolution> {
    const { image, metadataVersion, nextTurn } = this.#options
    signal.throwIfAborted()
    await nextTurn()
    const version = metadataVersion()
    const topics = new Set<string>()
    const compiled = compilePattern(pattern)
    // Compilation can fail here: a pattern that another Klamm release accepted may exceed the
    // limits of this release. Such a pattern matches no topics.
    if (typeof compiled === 'string') return { topics, version }
    let steps = 0
    for (const { name } of image().topics.values()) {
      if (compiled.matches(name) && mayDescribe(name)) topics.add(name)
      steps += compiled.size * name.length
      if (steps < stepsPerTurn) continue
      steps = 0
      signal.throwIfAborted()
      await nextTurn()
    }
    return { topics, version }
  }
}
