// The interface of the components that react to metadata changes.

import type { MetadataChanges } from './index.ts'

/** A broker component that acts on new metadata, synchronously. Never throws for a peer's fault. */
export interface MetadataPublisher {
  readonly name: string
  publish(changes: MetadataChanges): void
}
