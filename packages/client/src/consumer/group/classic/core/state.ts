// The states of a group member.
//
//    idle → (revoking) → joining → (assigning) → syncing → (releasing) → stable → …
//
// Eager members revoke all partitions in `revoking`, before they join. Cooperative members keep
// their partitions while joining. They revoke only those missing from the SyncGroup response, in
// `releasing`, and then rejoin so that the revoked partitions can be reassigned (KIP-429).

/** `left` and `failed` are final. */
export type ClassicState =
  | 'idle'
  | 'revoking'
  | 'joining'
  | 'assigning'
  | 'syncing'
  | 'releasing'
  | 'stable'
  | 'leaving'
  | 'left'
  | 'failed'

export function isFinal(state: ClassicState): boolean {
  return state === 'left' || state === 'failed'
}

export function isInGroup(state: ClassicState): boolean {
  return !isFinal(state) && state !== 'leaving' && state !== 'idle'
}

/**
 * Whether the member's partitions were assigned in its current generation. False while the member
 * is joining or syncing.
 */
export function isSettled(state: ClassicState): boolean {
  return state === 'stable' || state === 'revoking' || state === 'releasing'
}
