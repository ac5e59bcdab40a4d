// The interface of the components that react to metadata changes.

import type { MetadataChanges } from './index.ts'

/**
 * A broker component that reacts to metadata changes. The broker calls `publish` synchronously for
 * every change. `publish` must tolerate the failure of other brokers without throwing.
 */
export interface MetadataPublisher {
  readonly name: string
  publish(changes: MetadataChanges): void
}
