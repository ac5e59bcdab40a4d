// Decides from samples of a running load when its throughput is flat.

/** Counters since the start of the load, and the brokers' memory at that time. */
export interface Sample {
  readonly ms: number
  readonly records: number
  readonly cpuSeconds: number
  readonly memoryMb: number
}

/** Durations are counted in steps, the time between two samples. */
export interface Timing {
  readonly stepMs: number
  readonly minWarmUpSteps: number
  readonly maxWarmUpSteps: number
  /** For each later load on a warm cluster, which runs code that the first did not. */
  readonly loadWarmUpSteps: number
}

/** On two cores Kafka's climb has pauses of a minute, which a short warm-up takes for its end. */
export const thorough: Timing = {
  stepMs: 4_000,
  minWarmUpSteps: 45,
  maxWarmUpSteps: 64,
  loadWarmUpSteps: 15,
}
export const quick: Timing = {
  stepMs: 500,
  minWarmUpSteps: 2,
  maxWarmUpSteps: 2,
  loadWarmUpSteps: 2,
}

/** The interval that ends a warm-up and is its result. */
export const flatSteps = 8
/** That interval is compared with this many steps before it. */
const earlierSteps = 16
const tolerance = 0.05

export function warmUpState(
  samples: readonly Sample[],
  { minWarmUpSteps, maxWarmUpSteps }: Timing,
): 'warming' | 'flat' | 'not flat' {
  const warmUpSteps = samples.length - 1 - flatSteps
  if (warmUpSteps < minWarmUpSteps) return 'warming'
  const earlier = perSecond(samples.slice(0, warmUpSteps + 1).slice(-earlierSteps - 1))
  const latest = perSecond(samples.slice(warmUpSteps))
  if (Math.abs(latest / earlier - 1) <= tolerance) return 'flat'
  return warmUpSteps < maxWarmUpSteps ? 'warming' : 'not flat'
}

/** Records per second from the first sample to the last. */
export function perSecond(samples: readonly Sample[]): number {
  return (1_000 * growth(samples, 'records')) / growth(samples, 'ms')
}

export function growth(samples: readonly Sample[], counter: keyof Sample): number {
  return (samples.at(-1)?.[counter] ?? 0) - (samples[0]?.[counter] ?? 0)
}
