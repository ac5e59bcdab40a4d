// The interface of the components that react to metadata changes.

import type { MetadataChanges } from './index.ts'

/**
 * A broker component that acts on new metadata, synchronously. It never throws because of another
 * broker's failure.
 */
export interface MetadataPublisher {
  readonly name: string
  publish(changes: MetadataChanges): void
}
