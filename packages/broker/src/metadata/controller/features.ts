// UpdateFeatures (KIP-584): finalizes feature levels that all brokers support.

import { supportedFeatures } from '../records/features.ts'
import type { FeatureLevelRecord, FeatureRange } from '../records/records.ts'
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
  return { records: validateOnly ? [] : records, reply: noError }
}

function problemWith(
  { image }: ControllerState,
  { name, level, direction }: FeatureUpdate,
): string | undefined {
  const own = supportedFeatures.find(feature => feature.name === name)
  if (own === undefined) return 'Unknown feature.'
  if (!covers(own, level))
    return `The controller supports levels ${own.minLevel} to ${own.maxLevel}.`
  for (const { id, features } of image.cluster.brokers.values()) {
    const known = features.find(feature => feature.name === name)
    if (!covers(known ?? unsupportedRange, level))
      return `Broker ${id} does not support this level.`
  }
  const now = image.featureLevel(name)
  if (level > now && direction !== 'up')
    return `The new level of a downgrade must not exceed the current level, ${now}.`
  // Downgrades are not supported, because records that were written at the higher level remain in
  // the metadata log.
  return level < now ? `Downgrading from level ${now} is not supported.` : undefined
}

/** The level range assumed for a broker that does not support the feature. */
const unsupportedRange = { minLevel: 0, maxLevel: 0 }

function covers({ minLevel, maxLevel }: Omit<FeatureRange, 'name'>, level: number): boolean {
  return minLevel <= level && level <= maxLevel
}
