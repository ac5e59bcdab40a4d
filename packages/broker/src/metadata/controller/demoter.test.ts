// What the controller does with a slow broker, and when the broker returns.

import { expect, test } from 'vitest'
import { configRecord } from '../autopilot/stored.ts'
import { demotedBrokers, demotions, isSilentFollower } from '../image/demotions.ts'
import { requiredLevels, supportedFeatures } from '../records/features.ts'
import { PilotedCluster } from '../testing/piloted-cluster.ts'
import { TestCluster } from '../testing/test-cluster.ts'
import { controllerSuccessor, type SlowBroker } from './demoter.ts'

const members = [1, 2, 3]
const third: SlowBroker = { brokerId: 3, cause: 'disk' }
const second: SlowBroker = { brokerId: 2, cause: 'cpu' }

function setUp(configs: Record<string, string> = {}, levels = requiredLevels) {
  const all = { 'klamm.demotion.enable': 'true', 'min.insync.replicas': '2', ...configs }
  const cluster = new TestCluster({ staticConfigs: new Map(Object.entries(all)) })
  for (const id of members) {
    cluster.register(id, { features: supportedFeatures })
    cluster.heartbeat(id)
  }
  cluster.commit({ records: levels, reply: 0 })
  cluster.createPartition('t', [3, 2, 1])
  /** Returns the demoted brokers. */
  const find = (slow: SlowBroker[], afterMs = 0, working = members): number[] => {
    cluster.nowMs += afterMs
    const times = { nowMs: cluster.nowMs, wallMs: 7 }
    cluster.commit(cluster.controller.demote({ members, slow, working }, times))
    return demotedBrokers(cluster.replayed)
  }
  return { cluster, find }
}

test('a slow broker loses its leaderships, and leaves the ISRs that can spare it', () => {
  const { cluster, find } = setUp()
  cluster.createPartition('strict', [3, 2, 1], [['min.insync.replicas', '3']])
  cluster.createPartition('pair', [3, 2], [['min.insync.replicas', '1']])
  cluster.createPartition('single', [3])
  find([third])
  expect(cluster.partition('t')).toMatchObject({ leader: 2, isr: [2, 1], elr: [] })
  expect(cluster.partition('strict')).toMatchObject({ leader: 2, isr: [3, 2, 1] })
  expect(cluster.partition('pair')).toMatchObject({ leader: 2, isr: [3, 2] })
  expect(cluster.partition('single')).toMatchObject({ leader: 3, isr: [3] })
  const { nextOffset } = cluster
  find([third], 100)
  cluster.commit(cluster.controller.balanceLeaders(10))
  expect(cluster.nextOffset).toBe(nextOffset)
  cluster.createPartition('later', [3, 2, 1])
  find([third])
  expect(cluster.partition('later')).toMatchObject({ leader: 2, leaderEpoch: 0, isr: [2, 1] })
})

test('neither end of a bad link leads a partition or the quorum', () => {
  const { cluster, find } = setUp()
  const slow: SlowBroker[] = [{ brokerId: 3, cause: 'link', peerId: 2 }]
  find(slow)
  expect(cluster.partition('t')).toMatchObject({ leader: 1, isr: [2, 1] })
  const findings = { members, slow, working: members }
  const successors = members.map(id => controllerSuccessor(cluster.image, id, members, findings))
  expect(successors).toEqual([undefined, 1, 1])
})

test('the probation doubles with each relapse, also under a new controller', () => {
  const { cluster, find } = setUp()
  for (const probationMs of [10_000, 20_000, 40_000]) {
    find([third])
    expect(find([], probationMs - 1)).toEqual([3])
    expect(find([], 1)).toEqual([])
    cluster.failOver()
  }
  find([])
  find([], 1_840_000)
  find([third])
  expect(demotions(cluster.image)).toMatchObject([{ probationMs: 10_000, isLasting: false }])
})

test('rare pauses do not lengthen the probation', () => {
  const { find } = setUp()
  for (let pauses = 0; pauses < 3; pauses++) {
    expect(find([third], 300_000)).toEqual([3])
    expect(find([], 10_000)).toEqual([])
  }
})

test('a slow broker makes way for a hung one', () => {
  const { find } = setUp()
  find([third])
  expect(find([third, second], 0, [1, 3])).toEqual([2])
  expect(find([third, second], 100, [1, 3])).toEqual([2])
})

test('another cause replaces the first once it has lasted', () => {
  const { cluster, find } = setUp()
  find([{ brokerId: 3, cause: 'link', peerId: 2 }])
  const causes = [2_999, 1].flatMap(afterMs => {
    find([third], afterMs)
    return demotions(cluster.image).map(({ cause, peerId }) => ({ cause, peerId }))
  })
  expect(causes).toEqual([{ cause: 'link', peerId: 2 }, { cause: 'disk' }])
})

test('a broker is hidden from clients only while it is silent and leads nothing', () => {
  const { cluster, find } = setUp()
  for (const isSilent of [true, false, true]) {
    find([{ ...third, isSilent }])
    expect(isSilentFollower(cluster.image, 3)).toBe(isSilent)
  }
  cluster.createPartition('single', [3])
  expect(isSilentFollower(cluster.image, 3)).toBe(false)
})

test('a broker that does not respond stays demoted until it restarts', () => {
  const { cluster, find } = setUp()
  find([third])
  cluster.kill([3])
  expect(find([], 60_000, [1, 2])).toEqual([3])
  cluster.register(3, { features: supportedFeatures })
  expect(find([], 0, [1, 2])).toEqual([])
})

test('only a minority is demoted, and a recovered broker makes way for a slow one', () => {
  const { cluster, find } = setUp()
  expect(find([third, second])).toEqual([3])
  expect(find([second])).toEqual([2])
  expect(cluster.partition('t')).toMatchObject({ leader: 1, isr: [2, 1] })
  cluster.proposeIsr('t', [2, 1, 3])
  find([second])
  expect(cluster.partition('t').isr).toEqual([1, 3])
})

test.each([true, false])(
  'only a forced shutdown leaves without the demoted broker (joins: %s)',
  joins => {
    const { cluster, find } = setUp()
    find([third])
    expect(cluster.heartbeat(1, { shutDown: true }).shouldShutDown).toBe(false)
    find([third], 60_000)
    expect(cluster.heartbeat(1, { shutDown: true }).shouldShutDown).toBe(false)
    if (joins) cluster.proposeIsr('t', [2, 1, 3])
    find([third])
    expect(cluster.heartbeat(1, { shutDown: true, fence: !joins }).shouldShutDown).toBe(true)
    expect(cluster.partition('t').isr).toEqual(joins ? [2, 3] : [2])
  },
)

test("a user's replica.lag.time.max.ms delays the removal from the ISR", () => {
  const { cluster, find } = setUp({ 'replica.lag.time.max.ms': '60000' })
  find([third])
  find([third], 59_999)
  expect(cluster.partition('t')).toMatchObject({ leader: 2, isr: [3, 2, 1] })
  find([third], 1)
  expect(cluster.partition('t').isr).toEqual([2, 1])
})

test('a standby replaces a broker that stays slow, and keeps the data after its return', () => {
  const cluster = new PilotedCluster({ 'klamm.demotion.enable': 'true' })
  const working = [1, 2, 3, 4]
  cluster.up(working)
  cluster.run(15_000)
  cluster.create('t')
  const run = (seconds: number, slow: SlowBroker[]) => {
    for (let i = 0; i < seconds; i++) {
      const findings = { members: [...cluster.image.topics.holders], slow, working }
      cluster.commit(cluster.controller.demote(findings, { nowMs: cluster.nowMs, wallMs: 0 }))
      cluster.run(1_000)
    }
    return [...cluster.replicasOf('t'), cluster.voterIds].map(String)
  }
  expect(run(29, [third])).toEqual(['1,2,3', '1,2,3'])
  expect(cluster.roles?.needed).toEqual([])
  expect(run(5, [third])).toEqual(['1,2,4', '1,2,4'])
  expect(run(60, [])).toEqual(['1,2,4', '1,2,4'])
  expect(demotedBrokers(cluster.image)).toEqual([])
})

test('no broker is demoted before the feature levels are raised, or once the option is off', () => {
  expect(setUp({}, []).find([third])).toEqual([])
  const { cluster, find } = setUp()
  expect(find([third])).toEqual([3])
  const off = configRecord('broker', '', 'klamm.demotion.enable', 'false')
  cluster.commit({ records: [off], reply: undefined })
  expect(find([third])).toEqual([])
})
