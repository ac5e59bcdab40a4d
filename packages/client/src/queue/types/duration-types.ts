// Durations as strings. The option types themselves keep their numbers, which programs read.

type Unit = 'ms' | 's' | 'm' | 'h' | 'd' | 'w' | `${LongUnit}${'' | 's'}`
type LongUnit = 'millisecond' | 'sec' | 'second' | 'min' | 'minute' | 'hr' | 'hour' | 'day' | 'week'

/** A number of ms, or a text such as `500ms`, `30s`, `5m`, `1h30m` or `2 days`. */
export type Duration =
  number | `${number}${Unit}` | `${number}${'w' | 'd' | 'h' | 'm'}${number}${'d' | 'h' | 'm' | 's'}`

/**
 * A method has the type parameter `Form`, which is never inferred. So a call gets its default and
 * accepts a `Duration`, while `Parameters<>` and a test double get its constraint, and a number.
 */
export type DurationIn<Form extends string> =
  number | ({ readonly text: Duration } & { readonly [other: string]: number })[Form]

export type DurationName =
  | 'age'
  | 'completionDelay'
  | 'deadLetterRetention'
  | 'dedupFor'
  | 'delay'
  | 'duration'
  | 'every'
  | 'lease'
  | 'maxDelay'
  | 'maxWait'
  | 'pollInterval'
  | 'queryTimeout'
  | 'retention'
  | 'timeout'
  | 'timeoutMs'
  | 'ttl'
  | 'wait'

/** The options that contain further options. */
export type NestedName = 'backoff' | 'debounce' | 'groups' | 'history' | 'limiter' | 'opts'

/** Options in which each duration may also be a string, such as `WithDurations<JobOptions>`. */
export type WithDurations<Options, Form extends string = 'text'> = {
  [Name in keyof Options]: Name extends DurationName
    ? Options[Name] | DurationIn<Form>
    : Name extends NestedName
      ? WithDurations<Options[Name], Form>
      : Options[Name]
}
