// The API versions that a broker supports, from its ApiVersions response.

import type { ApiSchema } from '@klamm/protocol'
import { KafkaError } from '../errors.ts'

export interface VersionRange {
  readonly minVersion: number
  readonly maxVersion: number
}

/**
 * The oldest versions that this client sends, where the schema has older ones for the broker's
 * sake. Those would drop `validateOnly`, a config's source or an ACL's pattern type in silence.
 */
const oldestSent: Readonly<Record<string, number>> = {
  CreateTopics: 2,
  DescribeConfigs: 1,
  DescribeAcls: 1,
  CreateAcls: 1,
  DeleteAcls: 1,
}

function versionsSent({ name, versions }: ApiSchema): readonly [number, number] {
  return [oldestSent[name] ?? versions[0], versions[1]]
}

export class Versions {
  readonly #ranges: ReadonlyMap<number, VersionRange>

  constructor(ranges: ReadonlyMap<number, VersionRange>) {
    this.#ranges = ranges
  }

  /**
   * Returns the highest version, up to `limit`, that both sides support, or -1 if there is none.
   */
  highest(schema: ApiSchema, limit = Number.POSITIVE_INFINITY): number {
    const range = this.#ranges.get(schema.key)
    if (range === undefined) return -1
    const [ourMin, ourMax] = versionsSent(schema)
    const version = Math.min(ourMax, range.maxVersion, limit)
    return version >= Math.max(ourMin, range.minVersion) ? version : -1
  }

  /** Like `highest()`, but throws ERR_UNSUPPORTED_VERSION if there is no such version. */
  choose(schema: ApiSchema, limit?: number): number {
    const version = this.highest(schema, limit)
    if (version >= 0) return version
    const range = this.#ranges.get(schema.key)
    const [ourMin, ourMax] = versionsSent(schema)
    const theirs =
      range === undefined
        ? 'no version of this API'
        : `versions ${range.minVersion} to ${range.maxVersion}`
    const most = Math.min(ourMax, limit ?? ourMax)
    throw new KafkaError(
      'ERR_UNSUPPORTED_VERSION',
      `${schema.name}: the broker supports ${theirs}, but this client supports versions ` +
        `${ourMin} to ${most}`,
    )
  }
}
