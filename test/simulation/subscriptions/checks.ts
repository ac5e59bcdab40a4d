// Compares the calls of a subscription's handlers with the committed records of its topic.

import { demand } from '../violation.ts'

export interface Published {
  /** The id that its job must have. */
  readonly id: string
  readonly value: number
  readonly event: string
  readonly orderKey: string | undefined
}

/** A job is called again if its outcome is lost. The times are one counter for all processes. */
export interface Call {
  /** Of the subscription. */
  readonly name: string
  readonly id: string
  readonly value: number
  readonly start: number
  success?: number
}

/** `builds` are the events that each build handles, and `added` counts the jobs of the queue. */
export function checkCalls(
  name: string,
  builds: readonly (readonly string[])[],
  published: readonly Published[],
  calls: readonly Call[],
  added: number,
): void {
  const handled = published.filter(({ event }) => builds.flat().includes(event))
  const byId = new Map(handled.map(each => [each.id, each]))
  for (const { id, value } of calls) {
    demand('SUB-1', byId.get(id)?.value === value, () => `${name} has run ${id}, which is no event`)
  }
  const callsOf = Map.groupBy(calls, ({ id }) => id)
  const lastSuccess = new Map<string, number>()
  for (const { id, event, orderKey } of byId.values()) {
    const own = callsOf.get(id) ?? []
    const success = Math.min(...own.flatMap(call => call.success ?? []))
    const invariant = builds.every(each => each.includes(event)) ? 'SUB-1' : 'SUB-3'
    demand(invariant, Number.isFinite(success), () => `${name} has not handled ${event} ${id}`)
    if (orderKey === undefined) continue
    const isInOrder = own.every(({ start }) => start > (lastSuccess.get(orderKey) ?? 0))
    demand('SUB-2', isInOrder, () => `in ${name}, ${id} has overtaken an event of ${orderKey}`)
    lastSuccess.set(orderKey, success)
  }
  demand('SUB-1', added === byId.size, () => `${name} has ${added} jobs for ${byId.size} events`)
}

/** For a service whose last build has all handlers, and accepts all values. */
export function checkDeploys(
  published: readonly Published[],
  calls: readonly Call[],
  deadLetters: number,
): void {
  demand('SUB-6', deadLetters === 0, () => `${deadLetters} valid events are dead letters`)
  const handled = new Set(calls.flatMap(({ id, success }) => (success ? id : [])))
  for (const { id, event } of published)
    demand('SUB-5', handled.has(id), () => `${event} ${id} was never delivered`)
}
