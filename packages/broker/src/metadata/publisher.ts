// The interface of the components that react to metadata changes.

import type { MetadataChanges } from './index.ts'

/**
 * A broker component that is notified synchronously of every metadata change. `publish` must not
 * throw just because another broker has failed.
 */
export interface MetadataPublisher {
  readonly name: string
  publish(changes: MetadataChanges): void
}
