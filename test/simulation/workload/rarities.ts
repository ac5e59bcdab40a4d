// Rare conditions that break a lot of code: names inherited from Object.prototype, numbers that do
// not fit in 32 bits, and delays that overflow a timer.

import type { Random } from '@klamm/base'

export interface Rarities {
  /** The name of the topic, the group and every client, instead of their usual names. */
  readonly name?: string
  /**
   * Each partition has had over two billion records, all from one producer that is still active.
   */
  readonly isOld?: boolean
  /** The clients that create the topic and check the group at the end have timeouts of months. */
  readonly isPatient?: boolean
}

const names = ['__proto__', 'constructor', 'toString', 'hasOwnProperty', 'valueOf'] as const

/** About one in three runs has at least one rarity. */
export function rarities(random: Random): Rarities {
  return {
    ...(random.chance(0.15) ? { name: random.pick(names) } : {}),
    ...(random.chance(0.15) ? { isOld: true } : {}),
    ...(random.chance(0.1) ? { isPatient: true } : {}),
  }
}
