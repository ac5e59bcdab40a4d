// The states of a classic group and their transitions.
//
//            join                all joined             leader synced
//   empty ─────────▶ preparing ─────────────▶ completing ─────────────▶ stable
//     ▲    all left   Rebalance ◀──────────────Rebalance                   │
//     └──────────────────┘   ▲    a member joins, leaves, expires           │
//                            └─────────────────────────────────────────────┘

/** The valid transitions from each state. `dead` is final: the group is deleted. */
const transitions = {
  empty: ['preparingRebalance', 'dead'],
  preparingRebalance: ['completingRebalance', 'empty', 'dead'],
  completingRebalance: ['stable', 'preparingRebalance', 'dead'],
  stable: ['preparingRebalance', 'dead'],
  dead: [],
} as const satisfies Record<string, readonly string[]>

export type GroupState = keyof typeof transitions

/** The state names used in the Kafka protocol. */
export const groupStateNames = {
  empty: 'Empty',
  preparingRebalance: 'PreparingRebalance',
  completingRebalance: 'CompletingRebalance',
  stable: 'Stable',
  dead: 'Dead',
} as const satisfies Record<GroupState, string>

export type GroupStateName = (typeof groupStateNames)[GroupState]

export function isValidTransition(from: GroupState, to: GroupState): boolean {
  const next: readonly GroupState[] = transitions[from]
  return next.includes(to)
}
