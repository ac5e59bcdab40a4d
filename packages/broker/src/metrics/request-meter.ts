// Measures request latency for each API, and logs slow requests. The latency has four stages:
// - queue: from the arrival of the request (`receivedMs`) until its handler starts (`begunMs`)
// - handler: until the handler returns or first has to wait (`returnedMs`)
// - waiting: for the disk, followers or new records, until the response is ready (`answeredMs`)
// - sending: until the response has been sent

import type { Clock, Logger } from '@klamm/base/env'
import { apiNameOf, peekRequestHeader, SaslAuthenticate } from '@klamm/protocol'
import type { OptionalTuning } from '../config/tuning.ts'
import { SlidingWindow } from './sliding-window.ts'

/** Timestamps of one request, in ms of the monotonic clock. */
export interface RequestTimes {
  readonly apiKey: number
  /**
   * Whether the request is a raw SASL token, which has no request header. The content of a token
   * must never be logged.
   */
  readonly isToken: boolean
  readonly requestBytes: number
  /**
   * The approximate time at which the request finished arriving. If the request had to wait in the
   * connection's buffer, this may be the time at which later data arrived on that connection.
   */
  readonly receivedMs: number
  readonly begunMs: number
  returnedMs: number
  answeredMs: number
  /** Set for a slow request, to identify the client in the log. */
  requester: { readonly clientId: string | null } | undefined
}

/** Upper bounds of the histogram buckets, in ms; a final bucket counts longer requests. */
export const bucketBoundsMs = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000]

/** Sums over all requests of one API. */
export interface ApiTimes {
  readonly api: string
  readonly count: number
  readonly requestBytes: number
  readonly queueMs: number
  readonly handlerMs: number
  readonly waitingMs: number
  readonly sendingMs: number
  /**
   * Histogram of the time from receiving a request to sending its response; see `bucketBoundsMs`.
   * The counts are not cumulative.
   */
  readonly buckets: readonly number[]
  /** The same histogram as `buckets`, but only for the last one to two minutes. */
  readonly recentBuckets: readonly number[]
}

export interface RequestMeterOptions extends OptionalTuning {
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Maximum number of slow requests logged per second. The next log line that is written reports how
 * many were suppressed.
 */
export const maxSlowLinesPerSecond = 10

/**
 * APIs whose requests are expected to wait. Their waiting time does not count toward the slow
 * request threshold.
 */
const waitingByDesign: ReadonlySet<string> = new Set([
  'Fetch',
  'ShareFetch',
  'ClaimJobs',
  'DescribeJobs',
  'Backup',
  'RecoverQuorum',
  'JoinGroup',
  'SyncGroup',
])

const recentMs = 60_000

const emptyBuckets = (): number[] => [...bucketBoundsMs.map(() => 0), 0]

class Sums {
  count = 0
  requestBytes = 0
  queueMs = 0
  handlerMs = 0
  waitingMs = 0
  sendingMs = 0
  readonly buckets = emptyBuckets()
  readonly recent: SlidingWindow<number[]>

  constructor(nowMs: number) {
    this.recent = new SlidingWindow(recentMs, nowMs, emptyBuckets)
  }
}

export class RequestMeter {
  readonly #options: RequestMeterOptions
  readonly #sums = new Map<number, Sums>()
  #secondStartMs = Number.NEGATIVE_INFINITY
  #linesInSecond = 0
  #notLogged = 0
  #throttledMs = 0

  constructor(options: RequestMeterOptions) {
    this.#options = options
  }

  /** Total time for which connections were throttled by quotas. */
  get throttledMs(): number {
    return this.#throttledMs
  }

  /** Records that a connection is muted for `durationMs` because it exceeded a quota. */
  throttled(durationMs: number): void {
    this.#throttledMs += durationMs
  }

  /** Called before a request is processed. */
  begin(frame: Uint8Array, receivedMs: number, isToken: boolean): RequestTimes {
    const begunMs = this.#options.clock.monotonicMs()
    return {
      apiKey: isToken ? SaslAuthenticate.key : ((frame[0] ?? 0) << 8) | (frame[1] ?? 0),
      isToken,
      requestBytes: frame.byteLength,
      receivedMs,
      begunMs,
      returnedMs: begunMs,
      answeredMs: begunMs,
      requester: undefined,
    }
  }

  /** Called when the handler's synchronous part returns. */
  returned(times: RequestTimes): void {
    times.returnedMs = this.#options.clock.monotonicMs()
  }

  /**
   * Called when the response is ready. Time after this call does not count toward the slow request
   * threshold, because the response is then only waiting for the responses to earlier requests.
   * Those earlier requests are logged themselves if they are slow.
   */
  answered(times: RequestTimes, frame: Uint8Array): void {
    times.answeredMs = this.#options.clock.monotonicMs()
    const { slowRequestMs = Number.POSITIVE_INFINITY } = this.#options
    if (times.answeredMs - times.receivedMs < slowRequestMs) return
    const waitsByDesign = waitingByDesign.has(apiNameOf(times.apiKey) ?? '')
    const endMs = waitsByDesign ? times.returnedMs : times.answeredMs
    if (endMs - times.receivedMs < slowRequestMs) return
    times.requester = { clientId: times.isToken ? null : peekRequestHeader(frame).clientId }
  }

  /** Called when the response has been sent, or when a request without a response has finished. */
  finished(times: RequestTimes, remoteAddress: string): void {
    const { apiKey, receivedMs, begunMs, returnedMs, answeredMs } = times
    const sentMs = this.#options.clock.monotonicMs()
    const sums = this.#sums.getOrInsertComputed(apiKey, () => new Sums(sentMs))
    sums.count += 1
    sums.requestBytes += times.requestBytes
    sums.queueMs += begunMs - receivedMs
    sums.handlerMs += returnedMs - begunMs
    sums.waitingMs += answeredMs - returnedMs
    sums.sendingMs += sentMs - answeredMs
    const bucket = bucketOf(sentMs - receivedMs)
    sums.buckets[bucket] = (sums.buckets[bucket] ?? 0) + 1
    const recent = sums.recent.at(sentMs)
    recent[bucket] = (recent[bucket] ?? 0) + 1
    if (times.requester !== undefined) this.#logSlowRequest(times, sentMs, remoteAddress)
  }

  /** Totals for the completed requests, by API. */
  counts(): ApiTimes[] {
    const counts: ApiTimes[] = []
    const nowMs = this.#options.clock.monotonicMs()
    for (const [apiKey, { recent, ...sums }] of this.#sums) {
      const api = apiNameOf(apiKey)
      if (api === undefined) continue
      const { parts } = recent.until(nowMs)
      const recentBuckets = sums.buckets.map((_, i) => {
        return parts.reduce((total, part) => total + (part[i] ?? 0), 0)
      })
      counts.push({ api, ...sums, buckets: [...sums.buckets], recentBuckets })
    }
    return counts
  }

  #logSlowRequest(times: RequestTimes, sentMs: number, remoteAddress: string): void {
    if (!this.#mayLog(sentMs)) return
    const { receivedMs, begunMs, returnedMs, answeredMs } = times
    this.#options.log.warn('slow request', {
      api: apiNameOf(times.apiKey),
      clientId: times.requester?.clientId,
      remote: remoteAddress,
      requestBytes: times.requestBytes,
      totalMs: rounded(sentMs - receivedMs),
      queueMs: rounded(begunMs - receivedMs),
      handlerMs: rounded(returnedMs - begunMs),
      waitingMs: rounded(answeredMs - returnedMs),
      sendingMs: rounded(sentMs - answeredMs),
      ...(this.#notLogged > 0 ? { notLogged: this.#notLogged } : {}),
    })
    this.#notLogged = 0
  }

  #mayLog(nowMs: number): boolean {
    if (nowMs - this.#secondStartMs >= 1_000) {
      this.#secondStartMs = nowMs
      this.#linesInSecond = 0
    }
    this.#linesInSecond += 1
    if (this.#linesInSecond <= maxSlowLinesPerSecond) return true
    this.#notLogged += 1
    return false
  }
}

function bucketOf(durationMs: number): number {
  const index = bucketBoundsMs.findIndex(bound => durationMs <= bound)
  return index < 0 ? bucketBoundsMs.length : index
}

function rounded(ms: number): number {
  return Math.round(ms * 10) / 10
}
