// The permission to found a cluster, for instances whose `join` also lists later instances.

/** A value for `bootstrap`. */
export function inAnHour(): string {
  return new Date(Date.now() + 3_600_000).toISOString()
}
