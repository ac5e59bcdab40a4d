// The rule for keys, and the errors about an object.

import { type ObjectStore, ObjectStoreError } from '@klamm/base/env'

/** Keys also come from manifests, and one with `..` must not lead out of the backup. */
export function checkKey(key: string): string {
  if (key.split('/').every(segment => /^(?!\.\.?$)[\w.-]{1,255}$/.test(segment))) return key
  throw new ObjectStoreError('corrupt', `${JSON.stringify(key.slice(0, 100))} is not a valid key`)
}

export function missingObject({ location }: ObjectStore, key: string): ObjectStoreError {
  return new ObjectStoreError('missing', `the object ${key} in ${location} is missing`)
}

export function shortObject({ location }: ObjectStore, key: string): ObjectStoreError {
  return new ObjectStoreError('corrupt', `the object ${key} in ${location} is too short`)
}
