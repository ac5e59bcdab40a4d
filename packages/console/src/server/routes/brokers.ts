// The page of a broker: its disks, replicas and configs.

import { errorOf } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { keyOf } from '@klamm/inspect/state/groups'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import type { BrokerDetail, BrokerReplica, LogDirectory } from '../../api/brokers.ts'
import type { Configs } from '../../api/topics.ts'
import { configChanges, configsOf } from '../configs.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf, checked, integerParameter } from '../input.ts'
import { shownDisk, zonesOf } from '../overview/overview.ts'
import { type Survey, surveyOf } from '../overview/survey.ts'
import { pageOf, partitionKey } from '../paging.ts'
import { logDirsOf } from '../topics.ts'

const alterBroker = z.strictObject({ configs: configChanges })

const roles: readonly BrokerReplica['role'][] = ['offline', 'out of sync', 'leader', 'follower']

export const brokerRoutes = new Hono<ConsoleEnv>()
  .get('/brokers/:id', async c => {
    const { survey, broker, zone } = await brokerIn(c)
    const replicas = replicasOn(survey, broker.brokerId)
    const directories = (await directoriesOf(c, broker))?.map((each): LogDirectory => {
      const sizes = each.topics.flatMap(({ partitions }) => partitions.map(p => p.partitionSize))
      return {
        path: each.logDir,
        error: errorOf(each.errorCode, null, 'reading the directory')?.message ?? null,
        isCordoned: each.isCordoned,
        replicas: sizes.length,
        sizeBytes: sizes.reduce((sum, size) => sum + size, 0),
        disk: shownDisk({ totalBytes: each.totalBytes, freeBytes: each.usableBytes }),
      }
    })
    return c.json({
      ...broker,
      zone,
      isController: survey.controller === broker.brokerId,
      outOfSync: replicas.filter(({ role }) => role === 'out of sync' || role === 'offline').length,
      directories: directories ?? null,
    } satisfies BrokerDetail)
  })
  .get('/brokers/:id/partitions', async c => {
    const { survey, broker } = await brokerIn(c)
    const sizes = new Map<string, number>()
    const topics = (await directoriesOf(c, broker))?.flatMap(each => each.topics) ?? []
    for (const { name: topic, partitions } of topics) {
      for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions) {
        if (!isFutureKey) sizes.set(keyOf({ topic, partition }), partitionSize)
      }
    }
    const all = replicasOn(survey, broker.brokerId).map(
      (each): BrokerReplica => ({ ...each, sizeBytes: sizes.get(keyOf(each)) ?? null }),
    )
    const page = pageOf(c, all, {
      search: each => each.topic,
      sort: {
        topic: partitionKey,
        role: each => roles.indexOf(each.role),
        size: each => each.sizeBytes,
      },
    })
    return c.json(page)
  })
  .get('/brokers/:id/configs', async c => {
    const { admin, call } = c.var.context
    const query = { resources: [await runningBrokerIn(c)], includeDocumentation: true }
    const [found] = await admin.describeConfigs(query, call)
    const configs = configsOf(found?.configs.values() ?? [], ({ source }) => source !== 'default')
    return c.json({ configs } satisfies Configs)
  })
  .patch('/brokers/:id', async c => {
    const { admin, call } = c.var.context
    const { configs } = await bodyOf(c, alterBroker)
    await admin.alterConfigs({ resources: [{ ...(await runningBrokerIn(c)), configs }] }, call)
    return c.json({})
  })

async function brokerIn(c: Context<ConsoleEnv>) {
  const id = checked(integerParameter(0, 2 ** 31 - 1), c.req.param('id'), 'the broker id')
  const survey = await surveyOf(c.var.context)
  // Without a response there is no list of replicas, and an empty one would look healthy.
  if (survey.failure !== undefined) {
    throw new ApiError('UNAVAILABLE', `no broker responds: ${survey.failure}`)
  }
  for (const { name: zone, brokers } of zonesOf(survey)) {
    const broker = brokers.find(({ brokerId }) => brokerId === id)
    if (broker !== undefined) return { survey, broker, zone }
  }
  throw new ApiError('NOT_FOUND', `there is no broker ${id}`)
}

/** Only a broker itself knows its configs. */
async function runningBrokerIn(c: Context<ConsoleEnv>) {
  const { brokerId, state } = (await brokerIn(c)).broker
  if (state === 'up') return { type: 'broker', name: `${brokerId}` } as const
  const message = `broker ${brokerId} is ${state}, and only the broker itself serves its configs`
  throw new ApiError('UNAVAILABLE', message)
}

async function directoriesOf(
  c: Context<ConsoleEnv>,
  { brokerId, state }: Pick<BrokerDetail, 'brokerId' | 'state'>,
) {
  if (state !== 'up') return undefined
  const user = c.var.context
  return await user.cached(`directories ${brokerId}`, 2_000, () => logDirsOf(user, brokerId, 'all'))
}

function replicasOn({ topics }: Survey, brokerId: number): Omit<BrokerReplica, 'sizeBytes'>[] {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => replicaNodes.includes(brokerId))
      .map(({ partitionIndex: partition, leaderId, replicaNodes: replicas, isrNodes }) => {
        const following = isrNodes.includes(brokerId) ? 'follower' : 'out of sync'
        const role = leaderId < 0 ? 'offline' : leaderId === brokerId ? 'leader' : following
        return { topic, partition, role, replicas } as const
      }),
  )
}
