// All config definitions, by resource type.

import { autopilotConfigs } from './broker/autopilot.ts'
import { groupsConfigs } from './broker/groups.ts'
import { logConfigs } from './broker/log.ts'
import { quorumConfigs } from './broker/quorum.ts'
import { remoteConfigs } from './broker/remote.ts'
import { replicationConfigs } from './broker/replication.ts'
import { securityConfigs } from './broker/security.ts'
import { serverConfigs } from './broker/server.ts'
import { shareConfigs } from './broker/share.ts'
import { throttleConfigs } from './broker/throttles.ts'
import { transactionsConfigs } from './broker/transactions.ts'
import { type ConfigDefinition, definitionsOf } from './definition.ts'
import { groupConfigs } from './group-configs.ts'
import {
  internalBrokerConfigs,
  internalGroupConfigs,
  internalTopicConfigs,
} from './internal-configs.ts'
import { kafka3TopicConfigs } from './kafka-versions.ts'
import { topicConfigs } from './topic-configs.ts'

type Definitions = ReadonlyMap<string, ConfigDefinition>

export const topicDefinitions: Definitions = definitionsOf(topicConfigs, internalTopicConfigs)

export const kafka3TopicDefinitions: Definitions = definitionsOf(kafka3TopicConfigs)

/** The configs that a broker can be started with. */
export const staticBrokerDefinitions: Definitions = definitionsOf(
  autopilotConfigs,
  groupsConfigs,
  internalBrokerConfigs,
  logConfigs,
  quorumConfigs,
  remoteConfigs,
  replicationConfigs,
  securityConfigs,
  serverConfigs,
  shareConfigs,
  transactionsConfigs,
)

/** The static configs plus the dynamic-only ones. */
export const brokerDefinitions: Definitions = new Map([
  ...staticBrokerDefinitions,
  ...definitionsOf(throttleConfigs),
])

export const groupDefinitions: Definitions = definitionsOf(groupConfigs, internalGroupConfigs)

export type TopicConfigName = keyof typeof topicConfigs
