// Definitions call private members of their client, which differ between releases.

import { releaseVersion } from '@klamm/base/version'
import { invalid } from '../errors.ts'
import type { Kafka } from '../kafka.ts'

/** Throws ERR_INVALID_ARGUMENT. A client without `origin` is a wrapper or a test double. */
export function checkSameRelease(subject: string, client: Partial<Kafka>): void {
  const origin = client.origin?.()
  if (origin === undefined || origin.release === releaseVersion) return
  const theirs = origin.release ? `Klamm ${origin.release}` : 'an earlier release'
  throw invalid(
    `${subject} is defined with Klamm ${releaseVersion}, but its client is from ${theirs}; ` +
      'install only one version (npm ls klamm lists them)',
  )
}
