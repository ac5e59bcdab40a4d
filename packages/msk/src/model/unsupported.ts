// The settings that Klamm lacks and that no Kafka client can observe. A server may store and
// describe them, so that a configuration written for MSK applies unchanged.

import { kafkaVersions } from './catalog.ts'
import { isExpress } from './express.ts'
import type { Settings } from './settings.ts'
import type { State } from './state.ts'

export interface Labels {
  readonly kafkaVersion?: string | undefined
  readonly loggingInfo?: Settings['loggingInfo']
  readonly kmsKeyId?: string | undefined
}

export interface Unsupported {
  /** The name of the request field. */
  readonly parameter: string
  readonly problem: string
}

const destinations = { cloudWatchLogs: 'CloudWatch Logs', firehose: 'Firehose', s3: 'logs in S3' }

export function unsupportedIn({ kafkaVersion, loggingInfo, kmsKeyId }: Labels): Unsupported[] {
  const found: Unsupported[] = []
  if (kafkaVersion !== undefined && !kafkaVersions.includes(kafkaVersion)) {
    const problem = `kafkaVersion must be one of ${kafkaVersions.join(', ')}, got '${kafkaVersion}'`
    found.push({ parameter: 'kafkaVersion', problem })
  }
  if (kmsKeyId !== undefined) {
    const problem = 'encryptionAtRest: Klamm does not support encryption at rest'
    found.push({ parameter: 'encryptionAtRest', problem })
  }
  for (const [kind, logs] of Object.entries(loggingInfo ?? {})) {
    for (const [name, feature] of Object.entries(destinations)) {
      if (logs?.[name as keyof typeof destinations]?.enabled !== true) continue
      const problem = `loggingInfo.${kind}.${name}: Klamm does not support ${feature}`
      found.push({ parameter: 'enabled', problem })
    }
  }
  return found
}

/**
 * The lowest format of msk.json that can hold the state. Format 1 has no unsupported settings,
 * no storage mode and no Kafka 4.2. Express brokers need format 3.
 */
export function formatFor({ clusters, configurations }: State): State['formatVersion'] {
  if (clusters.some(({ settings }) => isExpress(settings))) return 3
  const all: (Labels & Partial<Pick<Settings, 'storageMode'>>)[] = [
    ...clusters.flatMap(({ kmsKeyId, settings, operations }) => [
      { ...settings, kmsKeyId },
      ...operations.flatMap(({ source, target }) => [source, target]),
    ]),
    ...configurations.flatMap(each => each.kafkaVersions.map(kafkaVersion => ({ kafkaVersion }))),
  ]
  if (all.some(each => each.kafkaVersion === '4.2.x.kraft')) return 2
  return all.some(each => each.storageMode !== undefined || unsupportedIn(each).length > 0) ? 2 : 1
}
