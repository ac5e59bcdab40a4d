// The options that reach a broker exactly as the user gave them. An option that is declared here is
// accepted by `startCluster`, `startBroker`, the broker file and the environment variables, and
// arrives in `BrokerOptions`. No layer in between names it.

/** Each is a positive number. */
export interface Tuning {
  /**
   * Client requests that take longer than this are logged, with the time spent in each processing
   * stage. Default: 1,000 for `startBroker`, and disabled for `startCluster`.
   */
  slowRequestMs: number
}

export type OptionalTuning = { readonly [Name in keyof Tuning]?: Tuning[Name] | undefined }

/** The default and the description of each option in a broker's own settings. */
export const tuningSettings: Record<keyof Tuning, { default: number; description: string }> = {
  slowRequestMs: {
    default: 1_000,
    description: 'Client requests that take longer than this many milliseconds are logged.',
  },
}

/** Picks these options from a larger set. */
export function tuningOf<Values extends OptionalTuning>(
  values: Values,
): Pick<Values, keyof Tuning> {
  const names = Object.keys(tuningSettings) as (keyof Tuning)[]
  return Object.fromEntries(names.map(name => [name, values[name]])) as Pick<Values, keyof Tuning>
}
