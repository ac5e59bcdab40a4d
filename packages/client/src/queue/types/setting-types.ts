// The public types for the sources of a queue's settings, and for overriding them.

import type { BackoffOptions, RateLimit, SettingOptions } from './types.ts'

/** A setting of a queue. Each member of `groups` and `history` is a setting of its own. */
export type SettingName =
  | 'attempts'
  | 'backoff'
  | 'limiter'
  | 'ordered'
  | 'concurrency'
  | 'groups.concurrency'
  | 'groups.limiter'
  | 'history.age'
  | 'history.count'
  | 'history.bytes'
  | 'retention'
  | 'deadLetterRetention'
  | 'partitions'
  | 'priorities'
  | 'schedulers'

/** The value of a setting. For a limit, false means none. */
export type SettingValue = number | boolean | RateLimit | BackoffOptions

/** The settings that `Queue.overrideSettings` takes. */
export type SettingOverrides = Omit<
  SettingOptions,
  'ordered' | 'priorities' | 'partitions' | 'replicationFactor'
>

/** A setting with its source, from `Queue.describeSettings`. */
export interface SettingInfo {
  /** `schedulers` is listed only with a `problem`, and its value is their number. */
  readonly name: SettingName
  /** The value in effect. */
  readonly value: SettingValue
  /** `stored` means that the writer is unknown, such as a config tool. */
  readonly source: 'default' | 'code' | 'override' | 'stored'
  /** The value that the code has declared. */
  readonly declared?: SettingValue | undefined
  /** The declaring process: its host, its id and a suffix. */
  readonly declaredBy?: string | undefined
  /** Whether a value is stored that the newest definition does not declare. */
  readonly undeclared: boolean
  /** Why the declared value or the override is not in effect. */
  readonly problem?: string | undefined
}
