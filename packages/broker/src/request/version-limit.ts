// Shows clients only the APIs and features of the Kafka release in `klamm.kafka.version`.

import type { ApiVersionsResponse } from '@klamm/protocol'
import type { KafkaVersion } from '../config/kafka-versions.ts'
import type { Handler } from './handler.ts'

/** These manage the cluster with Klamm's own APIs. The limit serves tests, and protects nothing. */
const ownClientIds = ['klamm-provision', 'klamm-helper', 'klamm-health']

export class VersionLimit {
  readonly #features: KafkaVersion['features']
  /** By API key; -1 if the release lacks the API. */
  readonly #maxVersions: ReadonlyMap<number, number>

  constructor({ apis, features }: KafkaVersion, handlers: readonly Handler<never>[]) {
    this.#features = features
    this.#maxVersions = new Map(handlers.map(({ schema }) => [schema.key, apis[schema.name] ?? -1]))
  }

  /** Undefined if the sender is exempt. */
  of(listener: string, clientId: string | null): VersionLimit | undefined {
    return listener === 'client' && !ownClientIds.includes(clientId ?? '') ? this : undefined
  }

  allows(apiKey: number, version: number): boolean {
    return version <= (this.#maxVersions.get(apiKey) ?? -1)
  }

  applyTo(response: ApiVersionsResponse): ApiVersionsResponse {
    const isKnown = ({ name }: { name: string }): boolean => name in this.#features
    const capped = (name: string, level: number) => Math.min(level, this.#features[name] ?? 0)
    return {
      ...response,
      apiKeys: response.apiKeys.flatMap(api => {
        const maxVersion = Math.min(api.maxVersion, this.#maxVersions.get(api.apiKey) ?? -1)
        return maxVersion < api.minVersion ? [] : [{ ...api, maxVersion }]
      }),
      supportedFeatures: response.supportedFeatures.filter(isKnown).map(({ name, ...range }) => ({
        name,
        minVersion: capped(name, range.minVersion),
        maxVersion: capped(name, range.maxVersion),
      })),
      finalizedFeatures: response.finalizedFeatures.filter(isKnown).map(({ name, ...range }) => ({
        name,
        minVersionLevel: capped(name, range.minVersionLevel),
        maxVersionLevel: capped(name, range.maxVersionLevel),
      })),
    }
  }
}
