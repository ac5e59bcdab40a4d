// The interface of the components that react to metadata changes.

import type { MetadataChanges } from './index.ts'

/**
 * A broker component that is notified synchronously of every metadata change. The failure of
 * another broker must never cause `publish` to throw.
 */
export interface MetadataPublisher {
  readonly name: string
  publish(changes: MetadataChanges): void
}
