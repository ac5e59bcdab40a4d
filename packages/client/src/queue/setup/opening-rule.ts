// Divides the settings of a queue that is being opened: those that can be changed back go through
// the rule for settings, and `setup.ts` applies the others.

import { queueGroupConfigs } from '@klamm/protocol'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { hasCode } from '../errors/errors.ts'
import { isOrdered, type QueueOrder } from '../options/settings.ts'
import type { QueueOptions, SettingOptions } from '../types/types.ts'
import type { Problems } from './conflicts.ts'
import { DeclaredSettings } from './declared-settings.ts'
import { Declaring, warnOf } from './declaring.ts'
import type { Stored } from './existing-topics.ts'
import { writeOverrides } from './overrides.ts'
import { topicDefaults, valuesOf } from './setting-values.ts'
import { stateOf } from './settings-record.ts'
import { setRetentions } from './topic-retention.ts'

type Options = SettingOptions &
  Pick<QueueOptions, 'build' | 'create' | 'isOverride' | 'signal' | 'state'>

/** What must be written directly where the rule applies. State and priorities fix the order. */
export function irreversiblePart({ priorities, ordered, state }: Options): SettingOptions {
  return { priorities, ordered: priorities || state ? ordered : undefined }
}

/** `written` is what opening has written directly. */
export function orderOf(
  { configs: { group } }: Stored,
  options: Options,
  written: SettingOptions,
): QueueOrder {
  const hasState = group?.get(queueGroupConfigs.state)?.value === 'true'
  return {
    isOrdered: written.ordered ?? (group && isOrdered(group)),
    isExpected: options.ordered === true || options.create === false || hasState,
    isDeclared: options.ordered === true,
  }
}

export function warnOfDirectOverride(context: QueueContext, options: Options): void {
  if (!options.isOverride || valuesOf(options, context.topics).size === 0) return
  const needs =
    'a lasting override needs a Klamm cluster, and DescribeConfigs and AlterConfigs on its group'
  warnOf(context, `the next process that declares these settings replaces them: ${needs}`)
}

async function override(context: QueueContext, stored: Stored, options: Options): Promise<void> {
  try {
    await writeOverrides(context, options)
  } catch (error) {
    const needsGroup = [...valuesOf(options, context.topics).keys()].some(
      name => !(name in topicDefaults),
    )
    if (needsGroup || !hasCode(error, 'GROUP_AUTHORIZATION_FAILED')) throw error
    await setRetentions(context, stored, options)
    warnOfDirectOverride(context, options)
  }
}

interface Opening {
  readonly stored: Stored
  /** Whether the reversible settings were left to the rule. */
  readonly usesRule: boolean
  readonly problems: Problems
  /** The options, including those with a problem. */
  readonly asked: SettingOptions
  readonly order: QueueOrder
}

/** Resolves with the object that keeps a definition declared. */
export async function declareSettings(
  context: QueueContext,
  options: Options,
  { stored, usesRule, asked, problems, order }: Opening,
): Promise<Declaring | undefined> {
  const { build, signal } = options
  if (options.isOverride) {
    if (usesRule) await override(context, stored, options)
    return undefined
  }
  const state = usesRule ? stateOf(stored.configs) : undefined
  const declaring = new Declaring(context, build, state?.sources.newest?.by.build)
  // An operator may replace whatever a worker may.
  if (options.isOverride === false) await declaring.onWorker(false)
  const values = valuesOf(options, context.topics)
  const irreversible = { partitions: asked.partitions, priorities: asked.priorities }
  const names = [...valuesOf(asked, context.topics).keys()]
  if (options.state !== undefined) values.delete('ordered')
  if (stored.configs.group !== undefined && (build !== undefined || values.size > 0)) {
    const definition = build === undefined ? undefined : { build, names, irreversible, problems }
    await declaring.add(
      new DeclaredSettings(context, { values, definition, state, order, topics: stored.states }),
      signal,
    )
  }
  return declaring
}
