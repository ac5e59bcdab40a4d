// The operations that list Kafka versions.

import { isDeprecated, kafkaVersions, upgradesOf } from '../model/catalog.ts'
import { clusterOf } from '../model/state.ts'
import { ascending, pageOf } from './paging.ts'
import type { Routes } from './route.ts'

export const versionRoutes: Routes = {
  ListKafkaVersions: [
    'GET /v1/kafka-versions',
    ({ query }) => {
      const keyOf = (version: string): string => ascending(kafkaVersions.indexOf(version))
      const { items, nextToken } = pageOf(kafkaVersions, keyOf, query)
      const statusOf = (version: string) => (isDeprecated(version) ? 'DEPRECATED' : 'ACTIVE')
      return {
        kafkaVersions: items.map(version => ({ version, status: statusOf(version) })),
        nextToken,
      }
    },
  ],
  GetCompatibleKafkaVersions: [
    'GET /v1/compatible-kafka-versions',
    ({ store, query }) => {
      const arn = query.get('clusterArn')
      const sources =
        arn === null ? kafkaVersions : [clusterOf(store.state, arn).settings.kafkaVersion]
      return {
        compatibleKafkaVersions: sources.map(sourceVersion => {
          return { sourceVersion, targetVersions: upgradesOf(sourceVersion) }
        }),
      }
    },
  ],
}
