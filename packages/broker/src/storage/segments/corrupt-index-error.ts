// The error for a damaged page of the batch index.

import { StorageError } from '@klamm/base/env'

/** Stops a running broker. Its next start rebuilds the index, so it can start again at once. */
export class CorruptIndexError extends StorageError {}
