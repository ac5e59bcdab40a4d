// Derives the state of a cluster from its operations. The state names follow those of managed Kafka
// services.

import type { Operation } from './state-file.ts'

export type ClusterState =
  | 'CREATING'
  | 'ACTIVE'
  | 'UPDATING'
  | 'REBOOTING_BROKER'
  | 'HEALING'
  | 'DELETING'
  | 'FAILED'
  | 'STOPPED'

const whileRunning = {
  create: 'CREATING',
  update: 'UPDATING',
  expand: 'UPDATING',
  heal: 'HEALING',
  cut: 'HEALING',
  delete: 'DELETING',
} as const satisfies Readonly<Record<Operation['kind'], ClusterState>>

/** `STOPPED` means that the brokers are not running; the next `apply` starts them again. */
export function stateOf(operations: readonly Operation[], isRunning: boolean): ClusterState {
  // If a `heal` operation (recovery from a broker crash) runs alongside another operation, the
  // other operation determines the state.
  const running = operations
    .filter(({ state }) => state === 'running')
    .toSorted((a, b) => Number(a.kind === 'heal') - Number(b.kind === 'heal'))[0]
  if (running === undefined) {
    if (isRunning) return 'ACTIVE'
    return operations.at(-1)?.state === 'failed' ? 'FAILED' : 'STOPPED'
  }
  const step = running.steps.find(({ state }) => state === 'running')
  const isRestart = /^broker \d+ restarts/.test(step?.what ?? '')
  return isRestart ? 'REBOOTING_BROKER' : whileRunning[running.kind]
}
