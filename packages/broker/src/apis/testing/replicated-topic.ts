// A topic with many partitions that broker 1 leads with the real Fetch handler and broker 2 follows
// with the real fetcher. The fixture counts how many partitions each side visits.

import { seededRandom } from '@klamm/base'
import { NetworkError, silentLogger, untilAborted } from '@klamm/base/env'
import type { FetchRequest } from '@klamm/protocol'
import { FetchSessionCache } from '../../fetch/core/fetch-session-cache.ts'
import { ParkedFetches } from '../../fetch/parked-fetches.ts'
import type { PeerChannel } from '../../network/peer-channel.ts'
import { ResponseMemory } from '../../network/response-memory.ts'
import { PartitionLookup } from '../../partition/lookup.ts'
import type { Partition } from '../../partition/partition.ts'
import { batchOf, brokers, partitionImage, topicId } from '../../partition/testing/replica.ts'
import { unthrottled } from '../../partition/testing/unthrottled.ts'
import { appendProduced } from '../../produce/append.ts'
import { Fetcher } from '../../replication/fetcher.ts'
import { openReplicas } from '../../replication/testing/followed.ts'
import type { RequestContext } from '../../request/handler.ts'
import { unrestricted } from '../../security/authorization/access.ts'
import { brokerPrincipal } from '../../security/principal.ts'
import { sizeLimits } from '../../size-limits.ts'
import { settled } from '../../testing/turns.ts'
import { fetch } from '../fetch.ts'
import { metadataOf } from './metadata.ts'

const peerContext: Omit<RequestContext, 'signal'> = {
  apiVersion: 17,
  correlationId: 1,
  clientId: 'broker-2',
  listener: 'peer',
  principal: brokerPrincipal,
  listenerName: undefined,
  sasl: undefined,
  connectionId: 1,
  remoteAddress: 'peer:2',
  access: unrestricted,
  account: undefined,
  requestBytes: 100,
}

async function leaderSide(count: number, maxSlots: number) {
  const { clock, partitions: led } = await openReplicas(count)
  for (const partition of led) partition.lead(partitionImage(), brokers)
  const metadata = metadataOf([{ name: 'orders', id: topicId, leaders: led.map(() => 1) }])
  const visits = { leader: 0, follower: 0 }
  const services = {
    clock,
    metadata,
    partitions: new PartitionLookup({
      image: () => metadata.image,
      partition(_id, index) {
        visits.leader += 1
        return led[index]
      },
    }),
    confirmNotFenced: async () => true,
    fetchSessions: new FetchSessionCache({
      maxPartitions: 10_000,
      maxSlots,
      evictionMs: 120_000,
      random: seededRandom(1),
    }),
    maxFetchBytes: 1_000_000,
    staticConfigs: new Map(),
    parkedFetches: new ParkedFetches(),
    replicationThrottle: unthrottled,
    responseMemory: new ResponseMemory(1_000_000, clock),
  }
  return { led, visits, services }
}

/** Resolves when the follower has fetched all partitions once. */
export async function replicatedTopic(count: number, maxSlots = 10) {
  const { led, visits, services } = await leaderSide(count, maxSlots)
  const { clock, partitions: followed } = await openReplicas(count)
  /** State that tests change. */
  const follower = { brokerEpoch: 20, isReachable: true, hasDiskSpace: true }
  const request = async (_api: unknown, _v: number, body: unknown, signal: AbortSignal) => {
    if (!follower.isReachable) throw new NetworkError('closed', 'a test says so')
    const response = fetch.handle(services, { ...peerContext, signal }, body as FetchRequest)
    return untilAborted<unknown>(Promise.resolve(response), signal)
  }
  // The fetcher consults the throttle for every partition that it prepares for a request.
  const waitMs = (): number => {
    visits.follower += 1
    return 0
  }
  const fetcher = new Fetcher({
    brokerId: 2,
    channel: { brokerId: 1, request: request as PeerChannel['request'], pushLane: () => undefined },
    clock,
    log: silentLogger,
    brokerEpoch: () => follower.brokerEpoch,
    hasDiskSpace: () => follower.hasDiskSpace,
    isBehind: () => false,
    replicaLagTimeMaxMs: () => 30_000,
    throttle: { ...unthrottled, waitMs },
    fetchLimits: sizeLimits(new Map()).replicaFetch,
    onFailure(error) {
      throw error
    },
  })
  for (const partition of followed) {
    partition.follow(partitionImage())
    fetcher.add(partition, 1)
  }
  /** Advances both clocks in steps of half a second. */
  const wait = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 500) {
      services.clock.advance(500)
      await settled()
      clock.advance(500)
      await settled()
    }
  }
  await settled()
  await wait(500)
  const [leader, replica] = [led[0], followed[0]] as [Partition, Partition]
  return { led, followed, leader, replica, fetcher, follower, services, visits, wait }
}

export async function produce(partition: Partition | undefined): Promise<void> {
  if (partition === undefined) throw new Error('the topic has no such partition')
  const options = { acks: 1, origin: 'client', zstdIsAllowed: true, wallMs: 1_000 } as const
  appendProduced(partition, batchOf(), options)
  await settled()
}
