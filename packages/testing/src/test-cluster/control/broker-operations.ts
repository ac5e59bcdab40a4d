// The operations on brokers, leaders, coordinators, the clock and OAuth tokens.

import { durationMs } from '@klamm/base'
import { ApiError } from '@klamm/cluster/http/json-api'
import { corruptionKinds, corruptionTargets } from '@klamm/cluster/internal/faults/corrupt-disk'
import { z } from 'zod'
import type { TestClock } from '../test-clock.ts'
import { operationMs } from './limits.ts'
import { action, type Call, name, nothing, type Operation, operation } from './operation.ts'

const brokerId = z.int().min(0)

const broker = z.object({
  brokerId,
  isRunning: z.boolean().describe('False after a kill or a stop. A pause does not change it.'),
  zone: z.string().optional().describe('Of a running broker.'),
  address: z.string().optional().describe('The host:port of a running broker.'),
})

const describeCluster = operation({
  name: 'describeCluster',
  method: 'get',
  path: '/cluster',
  summary: 'Lists the brokers and their addresses.',
  body: nothing,
  result: z.object({
    clusterId: z.string(),
    bootstrapServers: z.array(z.string()),
    brokers: z.array(broker),
  }),
  run: ({ cluster }) => ({
    clusterId: cluster.clusterId,
    bootstrapServers: [...cluster.bootstrapServers],
    brokers: cluster.brokerIds.map(brokerId => {
      const running = cluster.brokers.find(each => each.brokerId === brokerId)
      if (running === undefined) return { brokerId, isRunning: false }
      const { zone, host, port } = running
      return { brokerId, isRunning: true, zone, address: `${host}:${port}` }
    }),
  }),
})

const brokerActions = {
  kill: 'Kills a broker, like a crash.',
  stop: 'Shuts a broker down gracefully.',
  restart: 'Starts or restarts a broker on the same port, and returns when it is ready.',
  pause: 'Freezes a broker, whose connections stay open. Needs mode worker or process.',
  resume: 'Lets a paused broker continue.',
} as const

function brokerAction(verb: keyof typeof brokerActions): Operation {
  return action({
    name: `${verb}Broker`,
    method: 'post',
    path: `/brokers/{id}/${verb}`,
    summary: brokerActions[verb],
    body: nothing,
    run(call) {
      const { cluster, session } = call
      const id = knownBroker(call)
      return session.alone(`a ${verb} of broker ${id}`, async () => await cluster[verb](id))
    },
  })
}

function knownBroker({ cluster: { brokerIds }, id }: Call): number {
  if (brokerIds.includes(id)) return id
  const known = `the cluster has the broker ids ${brokerIds.join(', ')}`
  throw new ApiError('NOT_FOUND', `there is no broker ${id}: ${known}`)
}

const corruptDisk = operation({
  name: 'corruptDisk',
  method: 'post',
  path: '/brokers/{id}/corrupt-disk',
  summary: "Damages a broker's stored data. A running broker is restarted for that.",
  body: z.strictObject({
    target: z.enum(corruptionTargets).optional().describe('The kind of data. Default: log.'),
    how: z.enum(corruptionKinds).optional().describe('Default: overwrite, which hits one block.'),
    seed: z.int32().min(0).optional().describe('Selects the place. Default: 0.'),
  }),
  result: z.object({ file: z.string().describe("Relative to the broker's data directory.") }),
  async run(call, corruption) {
    const brokerId = knownBroker(call)
    const corrupt = () => call.cluster.faults.corruptDisk({ ...corruption, brokerId })
    return { file: await call.session.alone(`corrupting broker ${brokerId}`, corrupt) }
  },
})

const changeAddress = operation({
  name: 'changeAddress',
  method: 'post',
  path: '/change-address',
  summary: 'Restarts one broker or all on new ports. The old addresses refuse connections.',
  body: z.strictObject({ brokerId: brokerId.optional().describe('Default: all brokers at once.') }),
  result: z.object({ bootstrapServers: z.array(z.string()) }),
  async run({ cluster }, options) {
    await cluster.faults.changeAddress(options)
    return { bootstrapServers: [...cluster.bootstrapServers] }
  },
})

const scaling = 'adding or removing a broker'

const addBroker = operation({
  name: 'addBroker',
  method: 'post',
  path: '/brokers',
  summary: 'Adds a broker, and returns when partitions have moved onto it.',
  body: z.strictObject({
    zone: name.optional().describe('Default: the zone with the fewest brokers.'),
  }),
  result: z.object({ brokerId }),
  run: async ({ cluster, session }, { zone }) => ({
    brokerId: await session.alone(scaling, () => cluster.addBroker(zone ? { zone } : {})),
  }),
})

const removeBroker = action({
  name: 'removeBroker',
  method: 'delete',
  path: '/brokers/{id}',
  summary: 'Moves the replicas of a broker away, stops it and deletes its data.',
  body: nothing,
  run: call => call.session.alone(scaling, () => call.cluster.removeBroker(knownBroker(call))),
})

const to = brokerId.describe('The id of the target broker.')

const moveLeader = action({
  name: 'moveLeader',
  method: 'post',
  path: '/move-leader',
  summary: 'Makes a broker the leader of a partition.',
  body: z.strictObject({ topic: name, partition: z.int().min(0).default(0), to }),
  run: ({ cluster }, move) => cluster.faults.moveLeader(move),
})

const moveCoordinator = action({
  name: 'moveCoordinator',
  method: 'post',
  path: '/move-coordinator',
  summary: 'Makes a broker the coordinator of a group, which need not exist.',
  body: z.strictObject({ groupId: name, to }),
  run: ({ cluster }, move) => cluster.faults.moveCoordinator(move),
})

const isDuration = (given: unknown): boolean =>
  typeof given === 'number' ? given >= 0 : durationMs(`${given}`) !== undefined

const notDuration = { error: 'must be a number of ms, or a string such as 45s, 15m, 2h or 7d' }

/** `helpersOf` has put a TestClock there. Throws ConfigError outside inline mode. */
function clockOf({ cluster }: Call): TestClock {
  return cluster.clock as TestClock
}

const advanceClock = operation({
  name: 'advanceClock',
  method: 'post',
  path: '/clock/advance',
  summary: "Moves the brokers' clock forward, and stops at each due job. Needs mode inline.",
  body: z.strictObject({
    duration: z
      .union([z.number(), z.string()], notDuration)
      .refine(isDuration, notDuration)
      .describe('A number of ms, or a string such as 45s, 15m, 2h or 7d.'),
    waitMs: z
      .int()
      .min(0)
      .max(operationMs)
      .optional()
      .describe('How long to wait for running jobs while none of them ends. Default: 2 s.'),
  }),
  result: z.object({ now: z.int().describe("The cluster's time, in ms since the epoch.") }),
  async run(call, { duration, waitMs }) {
    const clock = clockOf(call)
    await clock.advance(duration, { waitMs })
    return { now: clock.now() }
  },
})

const createOauthToken = operation({
  name: 'createOauthToken',
  method: 'post',
  path: '/oauth-tokens',
  summary: 'Issues a token for SASL/OAUTHBEARER. Needs a cluster with the option oauth.',
  body: z.strictObject({
    user: name.optional().describe('The name of the principal. Default: test.'),
    lifetimeMs: z.int32().min(0).optional().describe('With 0 it has expired. Default: 1 hour.'),
  }),
  result: z.object({
    value: z.string(),
    expiresAt: z.int().describe("In ms since the epoch, on the cluster's clock."),
  }),
  async run({ helpers }, options) {
    if (helpers.oauthToken !== undefined) return await helpers.oauthToken(options)
    throw new ApiError(
      'CONFLICT',
      'the cluster of klamm up issues no tokens: use klamm test --oauth',
    )
  },
})

export const brokerOperations: readonly Operation[] = [
  describeCluster,
  ...(['kill', 'stop', 'restart', 'pause', 'resume'] as const).map(brokerAction),
  corruptDisk,
  changeAddress,
  addBroker,
  removeBroker,
  moveLeader,
  moveCoordinator,
  advanceClock,
  createOauthToken,
]
