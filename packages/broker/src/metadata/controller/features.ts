// UpdateFeatures (KIP-584): finalizes feature levels that all brokers support.

import type { BrokerImage } from '../image/cluster.ts'
import { requiredLevels, supportedFeatures, supportsLevel } from '../records/features.ts'
import type { FeatureLevelRecord, MetadataRecord } from '../records/records.ts'
import { type ControllerState, noError, refused, repeated } from './state.ts'
import type { FeatureUpdate, ItemResult, Outcome } from './types.ts'

/** Either all levels are changed or none, and the whole request has one result (KIP-1022). */
export function updateFeatures(
  state: ControllerState,
  updates: readonly FeatureUpdate[],
  validateOnly: boolean,
): Outcome<ItemResult> {
  const records: FeatureLevelRecord[] = []
  const twice = repeated(updates.map(({ name }) => name))
  for (const update of updates) {
    const { name, level } = update
    const problem = twice.has(name) ? 'It is listed more than once.' : problemWith(state, update)
    if (problem !== undefined) {
      const message = `${name} cannot be set to ${level}, and nothing was changed: ${problem}`
      return { records: [], reply: refused('INVALID_UPDATE_VERSION', message) }
    }
    if (level !== state.image.featureLevel(name)) {
      records.push({ kind: 'featureLevel', name, level })
    }
  }
  if (validateOnly) return { records: [], reply: noError }
  const outdated = [...state.image.cluster.brokers.values()].filter(({ features }) =>
    records.some(({ name, level }) => !supportsLevel(features, name, level)),
  )
  return { records: [...records, ...outdated.map(lockedOut)], reply: noError }
}

/**
 * A fenced broker may still run. Controllers of all releases keep one in controlled shutdown fenced
 * until it registers again, which it can do only with a release that supports the levels.
 */
function lockedOut({ id, epoch }: BrokerImage): MetadataRecord {
  return {
    kind: 'brokerChange',
    brokerId: id,
    brokerEpoch: epoch,
    fenced: undefined,
    inControlledShutdown: true,
  }
}

function problemWith(
  { image }: ControllerState,
  { name, level, direction }: FeatureUpdate,
): string | undefined {
  const own = supportedFeatures.find(feature => feature.name === name)
  if (own === undefined) return 'Unknown feature.'
  if (!supportsLevel(supportedFeatures, name, level))
    return `The controller supports levels ${own.minLevel} to ${own.maxLevel}.`
  // No broker of this release serves below a required level, so a stopped one must not prevent it.
  const isRequired = requiredLevels.some(each => each.name === name && each.level === level)
  for (const { id, features, fenced } of image.cluster.brokers.values()) {
    if (!supportsLevel(features, name, level) && !(isRequired && fenced))
      return `Broker ${id} does not support this level.`
  }
  const now = image.featureLevel(name)
  if (level > now && direction !== 'up')
    return `The new level of a downgrade must not exceed the current level, ${now}.`
  // Downgrades are not supported, because records that were written at the higher level remain in
  // the metadata log.
  return level < now ? `Downgrading from level ${now} is not supported.` : undefined
}
