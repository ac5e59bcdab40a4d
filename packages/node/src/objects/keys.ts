// The rule for keys, and the errors about an object.

import { type ObjectStore, ObjectStoreError } from '@klamm/base/env'

/** Keys also come from manifests, and one with `..` must not lead out of the backup. */
export function checkKey(key: string): string {
  if (key.split('/').every(segment => /^(?!\.\.?$)[\w.-]{1,255}$/.test(segment))) return key
  throw new ObjectStoreError('corrupt', `${JSON.stringify(key.slice(0, 100))} is not a valid key`)
}

/** Also for a folder without a backup that may only be a mount point. */
export class MissingFolderError extends ObjectStoreError {
  constructor(
    { location }: ObjectStore,
    problem = 'does not exist: mount its file system, or create the folder if this is a new backup',
  ) {
    super('unavailable', `the backup's folder ${location} ${problem}`)
  }
}

export function missingObject({ location }: ObjectStore, key: string): ObjectStoreError {
  return new ObjectStoreError('missing', `the object ${key} in ${location} is missing`)
}

export function shortObject({ location }: ObjectStore, key: string): ObjectStoreError {
  return new ObjectStoreError('corrupt', `the object ${key} in ${location} is too short`)
}
