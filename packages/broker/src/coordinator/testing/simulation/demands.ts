// What must be true at the end of a simulation, when the faults have stopped.

import type { Groups } from '../../group/core/groups.ts'
import type { TestShard } from '../test-shard.ts'
import { demand } from './checkers.ts'
import { ConsumerClient } from './consumer-client.ts'
import { partitionCount } from './settings.ts'
import type { SimulatedMember } from './world.ts'

/**
 * GRP-6: without membership changes the group is stable, and its members own every partition. Its
 * type is `consumer` if and only if a member uses the consumer protocol.
 */
export function demandStable(
  clients: readonly SimulatedMember[],
  { groups: { table }, context }: TestShard,
  groupId: string,
  when: string,
): void {
  const running = clients.filter(({ isRunning }) => isRunning)
  const consumer = table.consumer.get(groupId)
  const { state, type } = table.handleOf(groupId).listed()
  const memberIds = running.map(({ memberId }) => memberId).sort()
  const members = [...((consumer ?? table.classic.get(groupId))?.members.keys() ?? [])].sort()
  const owned = running.flatMap(client => [...client.owned])
  const wantsU = running.some(each => each instanceof ConsumerClient && each.wantsU)
  const subscribed = wantsU ? context.topicByName('u') : undefined
  const count = partitionCount + (subscribed?.partitionCount ?? 0)
  const isComplete = owned.length === count && new Set(owned).size === count
  const isOfType = (type === 'consumer') === running.some(each => each instanceof ConsumerClient)
  const isStable = state === 'Stable' && `${members}` === `${memberIds}` && isComplete && isOfType
  demand(isStable, 'GRP-6', () => {
    const actual = `${state} (${type}) with ${members}; running: ${memberIds}; owned: ${owned}`
    return `${groupId} is ${actual} ${when}`
  })
}

/** Checks that loading the log, compacted or not, reproduces the state of the running shard. */
export function demandSameAfterLoading(shard: TestShard, groupIds: readonly string[]): void {
  for (const loaded of [shard.failOver(), shard.failOver({ compacts: true })]) {
    for (const groupId of groupIds) {
      const [before, after] = [shard, loaded].map(({ groups }) => textOf(groups, groupId))
      demand(
        before === after,
        'GRP-3',
        () => `${groupId} is ${before}, but is loaded from the log as ${after}`,
      )
    }
  }
}

function textOf({ table, offsets }: Groups, groupId: string): string {
  const group = table.consumer.get(groupId)
  const members = [...(group?.members ?? [])].map(([memberId, member]) => {
    return JSON.stringify(
      [memberId, member, group?.targetOf(memberId), group?.assignmentOf(memberId)],
      plain,
    )
  })
  const partitions = Array.from({ length: partitionCount }, (_, partition) => [
    offsets.get('committed', groupId, 't', partition)?.offset,
    offsets.isInTransaction(groupId, 't', partition),
  ])
  const classic = table.classic.get(groupId)?.toRecord()
  const state = [
    classic,
    group?.epoch,
    group?.targetEpoch,
    group?.patterns,
    members.sort(),
    partitions,
  ]
  return JSON.stringify(state, plain)
}

function plain(key: string, value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) return [...value]
  return key === 'stateWallMs' ? undefined : value
}
