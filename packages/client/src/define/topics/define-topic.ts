// `defineTopic`: a topic's name, settings and schemas as a value that creates it on first use.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import { invalid } from '../../errors.ts'
import { checkInteger } from '../../option-checks.ts'
import { msOf } from '../../queue/common/durations.ts'
import { maxTimerMs } from '../../queue/common/limits.ts'
import { deployLink, pendingInDryRun } from '../deploy-link.ts'
import type { Client } from '../opening.ts'
import { checkOptionNames, DefinedTopic } from './defined-topic.ts'
import { publishingOf } from './publishing.ts'
import { subscriberCode, subscribingOf } from './subscribing.ts'
import { subscriptionOf } from './subscription.ts'
import type { AnyEvents, AnyTopic, DefineTopicOptions, TopicDefinition } from './types.ts'

/** Defines a topic and its events, without I/O. In this package it needs the option `client`. */
export function defineTopic<Events extends Readonly<Record<string, StandardSchemaV1>>>(
  name: string,
  options: DefineTopicOptions<Events>,
): TopicDefinition<Events> {
  return topicDefinitionOf(name, options, async () => {
    throw invalid(`topic ${name} has no client; set the option client, or import from klamm/queue`)
  })
}

/** `defaultClient` is called for each operation, because a test cluster may have replaced it. */
export function topicDefinitionOf<Events extends Readonly<Record<string, StandardSchemaV1>>>(
  name: string,
  options: DefineTopicOptions<Events>,
  defaultClient: () => Promise<Client>,
): TopicDefinition<Events>
export function topicDefinitionOf(
  name: string,
  options: DefineTopicOptions<AnyEvents>,
  defaultClient: () => Promise<Client>,
): AnyTopic & { readonly [deployLink]: unknown } {
  const topic = new DefinedTopic(name, options, defaultClient)
  return {
    name,
    events: options.events,
    ...pendingInDryRun(publishingOf(topic)),
    [deployLink]: subscriberCode.bind(undefined, topic),
    ...subscribingOf(topic),
    subscription: subscription => subscriptionOf(topic, subscription),
    listSubscriptions: async () => await (await topic.find()).subscriptions.list(),
    open: async () => void (await topic.open()),
    async close(given = {}) {
      checkOptionNames('close', given, ['timeoutMs'])
      const timeoutMs = msOf('timeoutMs', given.timeoutMs)
      if (timeoutMs !== undefined) checkInteger('timeoutMs', timeoutMs, 0, maxTimerMs)
      await topic.close(timeoutMs)
    },
    using: client => topicDefinitionOf(name, { ...options, client }, defaultClient),
  }
}
