// Describes and updates the cluster's feature levels (KIP-584).

import { ApiVersions, UpdateFeatures } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import { errorOf, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

/** A feature of the cluster, as `Admin.describeFeatures` reports it. */
export interface FeatureDescription {
  /** `metadata.version`, `group.version` and so on. */
  readonly name: string
  /** The finalized level; 0 if the feature is disabled. */
  readonly level: number
  /** The range of levels that the responding broker supports. */
  readonly supported: { readonly min: number; readonly max: number } | undefined
}

/** Returns the features sorted by name. */
export function describeFeatures(
  core: ClientCore,
  options?: AdminCallOptions,
  asked: number | 'any' = 'any',
): Promise<FeatureDescription[]> {
  const name = 'describing features'
  return settleOne(core, name, options, async ({ send }) => {
    const software = {
      clientSoftwareName: 'klamm',
      klammUnordered: false,
      clientSoftwareVersion: '0',
    }
    const body = { ...software, clusterId: null, nodeId: -1 }
    const response = await send(asked, ApiVersions, body)
    throwIfFailed(response, name)
    const levels = new Map(
      response.finalizedFeatures.map(each => [each.name, each.maxVersionLevel]),
    )
    const supported = new Map(
      response.supportedFeatures.map(({ name: feature, minVersion, maxVersion }) => {
        return [feature, { min: minVersion, max: maxVersion }]
      }),
    )
    const names = [...new Set([...levels.keys(), ...supported.keys()])].sort()
    return names.map(feature => {
      return { name: feature, level: levels.get(feature) ?? 0, supported: supported.get(feature) }
    })
  })
}

const upgradeTypes = { upgrade: 1, 'safe-downgrade': 2, 'unsafe-downgrade': 3 } as const

/** A change to the level of one feature. */
export interface FeatureUpdate {
  readonly name: string
  /** The new level; 0 disables the feature. */
  readonly level: number
  /** Default: `upgrade`. An unsafe downgrade may lose metadata that needs the higher level. */
  readonly kind?: keyof typeof upgradeTypes | undefined
}

/** The argument of `Admin.updateFeatures`. */
export interface UpdateFeaturesRequest {
  readonly updates: readonly FeatureUpdate[]
  /** Validates the request without applying it. */
  readonly validateOnly?: boolean | undefined
}

export function updateFeatures<O extends ManyOptions>(
  core: ClientCore,
  { updates, validateOnly = false }: UpdateFeaturesRequest,
  options?: O,
): Promise<Results<O, FeatureUpdate, FeatureUpdate>> {
  const nameOf = ({ name, level }: FeatureUpdate): string => `setting ${name} to ${level}`
  return settleMany(core, updates, options, { name: nameOf }, async (pending, deadline) => {
    const featureUpdates = pending.map(({ name, level, kind = 'upgrade' }) => ({
      feature: name,
      maxVersionLevel: level,
      allowDowngrade: kind !== 'upgrade',
      upgradeType: upgradeTypes[kind],
    }))
    const body = { timeoutMs: Math.floor(deadline.remainingMs()), featureUpdates, validateOnly }
    const response = await deadline.send('any', UpdateFeatures, body)
    const { errorCode, errorMessage, results } = response
    return new Map<FeatureUpdate, FeatureUpdate | KafkaError>(
      pending.map(update => {
        // Since v2, the response has only a top-level error and no result per feature.
        const own = results.find(({ feature }) => feature === update.name)
        const result = errorCode !== 0 || own === undefined ? { errorCode, errorMessage } : own
        return [update, errorOf(result.errorCode, result.errorMessage, nameOf(update)) ?? update]
      }),
    )
  })
}
