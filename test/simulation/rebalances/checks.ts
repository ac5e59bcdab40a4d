// Checks what the guide's programs were told and have stored: GRP-12 and GRP-13.

import type { RebalanceHooks, TopicPartition } from '@klamm/client'
import { demand } from '../violation.ts'
import { keyOf } from './patterns.ts'

/** Wraps the hooks of one consumer, and adds each call that is out of order to `problems`. */
export function watched(hooks: RebalanceHooks, problems: string[]): RebalanceHooks {
  if (hooks.onPartitionsAssigned === undefined) return {}
  const states = new Map<string, string>()
  const wrap =
    (name: keyof RebalanceHooks, from: readonly string[], to: string) =>
    async (partitions: readonly TopicPartition[], context: { signal: AbortSignal }) => {
      for (const key of partitions.map(keyOf)) {
        const state = states.get(key) ?? 'free'
        const isRetry = state === `failed ${name}`
        if (!from.includes(state) && !isRetry)
          problems.push(`${name} for ${key}, which is ${state}`)
        states.set(key, `in ${name}`)
      }
      let next = `failed ${name}`
      try {
        await hooks[name]?.(partitions, context as never)
        next = to
      } finally {
        for (const key of partitions.map(keyOf)) states.set(key, next)
      }
    }
  // A partition can be lost while it is being revoked.
  const losable = [
    'owned',
    'revoked',
    'in onPartitionsRevoked',
    'failed onPartitionsAssigned',
    'failed onPartitionsRevoked',
  ]
  return {
    onPartitionsAssigned: wrap('onPartitionsAssigned', ['free', 'revoked'], 'owned'),
    onPartitionsRevoked: wrap('onPartitionsRevoked', ['owned'], 'revoked'),
    onPartitionsLost: wrap('onPartitionsLost', losable, 'free'),
  }
}

export function checkCounts(
  what: string,
  sent: readonly string[],
  found: readonly string[],
  mayRepeat: boolean,
): void {
  const byValue = Map.groupBy(found, value => value)
  for (const value of sent) {
    const times = byValue.get(value)?.length ?? 0
    demand(
      'GRP-13',
      mayRepeat ? times >= 1 : times === 1,
      () => `${value} was ${what} ${times} times`,
    )
  }
}
