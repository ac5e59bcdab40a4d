// CreatePartitions (37): adds partitions to topics. Runs on the active controller. v2 is the first
// flexible version.

import { CreatePartitions, errorCodes } from '@klamm/protocol'
import { PartitionChanges } from '../quota/partition-changes.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const createPartitions = handler({
  schema: CreatePartitions,
  versions: [0, 3],
  runsOn: 'controller',
  isIdempotent: false,
  async handle({ controller }: Needs, { account, apiVersion }, { topics, validateOnly }) {
    const more = topics.map(({ name, count, assignments }) => ({
      name,
      partitionCount: count,
      assignments: assignments?.map(({ brokerIds }) => brokerIds),
    }))
    const changes = new PartitionChanges(account, apiVersion >= 3)
    const created = await controller.run((active, { random, nowMs }) =>
      active.createPartitions({ topics: more, validateOnly }, random, changes.admitAt(nowMs)),
    )
    return {
      throttleTimeMs: changes.throttleTimeMs,
      results: created.map(({ name, error, message }) => ({
        name,
        errorCode: errorCodes[error],
        errorMessage: message ?? null,
      })),
    }
  },
  refuse: ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    results: topics.map(({ name }) => ({ name, errorCode, errorMessage: null })),
  }),
})
