// Tells the requests that a timer sends from those that belong to the work.

export interface Sent {
  readonly point: string
  /** The point, with the request's detail if it has one. */
  readonly key: string
  readonly atMs: number
  /** How long the service had done nothing before. */
  readonly pauseMs: number
  readonly hasId: boolean
  readonly isAcknowledgement: boolean
}

/** A request after a longer pause may come from a timer. */
export const timerPauseMs = 200

/** Kafka's requests are known by their types, so none is taken for a poll. */
export function toDependencies(sent: readonly Sent[]): Sent[] {
  return sent.filter(({ key }) => !key.startsWith('Kafka '))
}

/** The requests of a run that may be polls. Only watching the idle service can confirm that. */
export function suspectsIn(sent: readonly Sent[]): string[] {
  const late = toDependencies(sent).filter(each => !each.hasId && each.pauseMs > timerPauseMs)
  return late.map(({ key }) => key)
}

/** The longest interval of each request that an idle service has sent more than once, in ms. */
export function pollsIn(sent: readonly Sent[]): Map<string, number> {
  const polls = new Map<string, number>()
  const latest = new Map<string, number>()
  for (const { key, atMs } of toDependencies(sent)) {
    const beforeMs = latest.get(key)
    if (beforeMs !== undefined) polls.set(key, Math.max(polls.get(key) ?? 0, atMs - beforeMs))
    latest.set(key, atMs)
  }
  return polls
}
