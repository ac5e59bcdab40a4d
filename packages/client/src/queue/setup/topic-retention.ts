// Applies the options `retention` and `deadLetterRetention`, which are `retention.ms` of topics.

import { controlTopicConfigs } from '@klamm/protocol'
import { alterConfigs } from '../../admin/configs.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { isDenied } from '../errors/errors.ts'
import type { StoredConfigs } from '../options/settings.ts'
import type { Stored } from './existing-topics.ts'

interface Wanted {
  readonly retention?: number | undefined
  readonly deadLetterRetention?: number | undefined
  readonly validateOnly?: boolean
  readonly signal?: AbortSignal | undefined
}

/** For a job store whose record of sources cannot take them: topics have their own ACLs. */
export async function setRetentions(
  context: QueueContext,
  stored: Stored,
  wanted: Wanted,
): Promise<void> {
  await setDeadLetterRetention(context, stored, wanted)
  await setRetention(context, wanted, stored.configs.normal)
}

/** `stored` is undefined if the topic is new, or the user may not describe its configs. */
export async function setRetention(
  context: QueueContext,
  { retention, signal }: Wanted,
  stored: StoredConfigs | undefined,
): Promise<void> {
  if (retention === undefined || stored?.get('retention.ms')?.value === `${retention}`) return
  try {
    await writeRetention(context, retention, { signal })
  } catch (error) {
    // Services that may not configure a queue often share the code that opens it.
    if (stored !== undefined || !isDenied(error)) throw error
    const message =
      'not authorized to change the configs of the queue: ignoring the given retention'
    context.core.env.log.warn(message, { queue: context.name })
  }
}

export async function writeRetention(
  { core, topics }: QueueContext,
  ms: number,
  { signal, validateOnly = false }: Wanted,
): Promise<void> {
  const resources = [
    { type: 'topic', name: topics.normal, configs: { 'retention.ms': ms } },
  ] as const
  await alterConfigs(core, { resources, validateOnly }, { signal })
}

export async function setDeadLetterRetention(
  context: QueueContext,
  { states, configs }: Stored,
  wanted: Wanted,
): Promise<void> {
  const { deadLetterRetention: ms } = wanted
  const isUnreadable = states.dead !== 'missing' && configs.dead === undefined
  if (ms === undefined || configs.dead?.get('retention.ms')?.value === `${ms}`) return
  await writeDeadLetterRetention(context, ms, wanted).catch((error: unknown) => {
    if (!isUnreadable || !isDenied(error)) throw error
  })
}

export async function writeDeadLetterRetention(
  context: QueueContext,
  ms: number,
  { signal, validateOnly = false }: Wanted,
): Promise<void> {
  const { core, topics, isKlamm } = context
  const ofControl = { 'retention.ms': controlTopicConfigs(ms)['retention.ms'] }
  const control = { type: 'topic', name: topics.control, configs: ofControl } as const
  const dead = { type: 'topic', name: topics.dead, configs: { 'retention.ms': ms } } as const
  await alterConfigs(
    core,
    { resources: isKlamm ? [dead] : [control, dead], validateOnly },
    { signal },
  )
}
