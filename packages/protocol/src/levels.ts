// The level of the feature `klamm.version`. Brokers write a new format, and clients rely on it,
// only from its level: see docs/internals/design/controller.md#feature-levels.

/** New clusters start at this level. */
export const newestLevel: number = 8
