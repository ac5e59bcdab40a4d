// Starts, stops and drains toy brokers at random under the autopilot. Then it lets the cluster come
// to rest, and checks where it has ended up (PILOT-5).

import { type Random, seededRandom } from '@klamm/base'
import { standbyResource } from '../autopilot/standby-marks.ts'
import { partitionMissingOn } from './autopilot-invariants.ts'
import { PilotedCluster, windowConfig } from './piloted-cluster.ts'

const operations = 60
const replaceAfterMs = 15_000
const windowMs = 20_000

/** Throws on a violation of an invariant. */
export function randomScaling(seed: number): void {
  const random = seededRandom(`scaling ${seed}`)
  const dataBrokers = random.pick([3, 3, 3, 5])
  const cluster = new PilotedCluster({
    'klamm.autopilot.data.brokers': dataBrokers,
    'klamm.autopilot.replace.after.ms': replaceAfterMs,
    [windowConfig]: seed % 4 === 0 ? 0 : windowMs,
  })
  const zones = random.pick([['a'], ['a', 'b', 'c']])
  const started = [1]
  cluster.up(started)
  cluster.run(500)
  cluster.create('orders', { partitionCount: 4 })
  cluster.create('scratch', { replicationFactor: 1 })
  cluster.createPartition('placed', [1])
  for (let i = 0; i < operations; i++) {
    if (random.chance(0.2) && cluster.running.size < 7) {
      started.push(started.length + 1)
      cluster.up([started.length], { zone: random.pick(zones) })
    } else disturb(cluster, random, started)
    cluster.run(random.pick([0, 250, 250, 1_000, 5_000, 20_000]))
    finishDepartures(cluster)
  }
  cluster.isReplicating = true
  for (const id of cluster.running.keys()) cluster.set(id, { intent: 'stay', isFull: false })
  const holders = [...cluster.image.topics.holders]
  const offline = cluster.image.topics.hasLeaderless || random.chance(0.5)
  cluster.up(holders.filter(id => offline && !cluster.running.has(id)))
  cluster.run(4_000)
  cluster.up(
    [...cluster.image.topics.holders].filter(
      id => cluster.image.topics.hasLeaderless && !cluster.running.has(id),
    ),
  )
  for (let id = 100; cluster.running.size < 3; id++) cluster.up([id])
  cluster.run(3 * replaceAfterMs)
  const problem = unsettled(cluster, Math.min(dataBrokers, cluster.running.size))
  if (problem !== undefined) throw new Error(`PILOT-5: ${problem}`)
}

function disturb(cluster: PilotedCluster, random: Random, started: readonly number[]): void {
  const id = random.pick([...cluster.running.keys()])
  const kind = random.below(10)
  if (kind < 3) {
    const standbys = cluster.roles?.standby.filter(each => cluster.running.has(each)) ?? []
    for (const each of kind === 0 ? standbys : [id]) {
      if (canSpare(cluster, each)) cluster.down([each], random.pick(['exit', 'vanish'] as const))
    }
  } else if (kind < 5)
    cluster.set(id, { intent: random.pick(['leave', 'leave', 'stop', 'stay'] as const) })
  else if (kind < 7) cluster.up([random.pick(started)].filter(each => !cluster.running.has(each)))
  else if (kind === 7) cluster.failOver()
  else if (kind === 8) cluster.isReplicating = random.chance(0.6)
  else if (random.chance(0.5)) cluster.set(id, { isFull: random.chance(0.5) })
  else cluster.create(`topic-${cluster.nextOffset}`, { partitionCount: 2 })
}

/** Whether the quorum survives the loss of the broker. */
function canSpare(cluster: PilotedCluster, id: number): boolean {
  const rest = cluster.voters.filter(each => each.nodeId !== id && cluster.isUp(each))
  return 2 * rest.length > cluster.voters.length
}

function finishDepartures(cluster: PilotedCluster): void {
  for (const [id, { intent }] of [...cluster.running]) {
    const answer = cluster.controller.handOver(id)
    if (answer === 'last') cluster.set(id, { intent: 'stay' })
    if (intent === 'stay' || answer !== 'done') continue
    const holdsAny = cluster.image.topics.holders.has(id) || cluster.voterIds.includes(id)
    if (intent === 'leave' && holdsAny && cluster.roles?.leaving.includes(id))
      throw new Error(`PILOT-2: broker ${id} may leave with a replica or a vote`)
    const staying = [...cluster.running].flatMap(([each, process]) =>
      process.intent === 'stay' ? each : [],
    )
    checkNothingLeft(cluster, id, staying)
    if (canSpare(cluster, id)) cluster.down([id], 'shutDown')
  }
}

/** PILOT-7. The answer is from before the followers' last step, so it is asked for again. */
function checkNothingLeft(cluster: PilotedCluster, id: number, staying: readonly number[]): void {
  if (staying.length === 0 || !cluster.hasQuorum || !cluster.image.cluster.isActive(id)) return
  const { image } = cluster
  cluster.plan()
  if (cluster.controller.handOver(id) !== 'done' || !cluster.roles?.stopping?.includes(id)) return
  const others = image.cluster.sortedIds().filter(each => each !== id)
  const missing = partitionMissingOn(image, others)
  if (missing !== undefined) throw new Error(`PILOT-7: broker ${id} may stop with ${missing}`)
}

function unsettled(cluster: PilotedCluster, dataCount: number): string | undefined {
  const { image, roles, voterIds } = cluster
  const data = roles?.data ?? []
  const running = [...cluster.running.keys()].sort((a, b) => a - b)
  if (`${image.cluster.sortedIds()}` !== `${running}`)
    return `${image.cluster.sortedIds()} are registered`
  if (data.length !== dataCount) return `${data} store data`
  if (voterIds.length !== 3 || voterIds.some(id => !data.includes(id))) return `${voterIds} vote`
  if (image.configs.of('broker', '').get('min.insync.replicas') !== '2') return 'min ISR is not 2'
  if (image.configs.of('broker', standbyResource).size > 0) return 'standby replicas remain'
  const zoneCount = (ids: readonly number[]) =>
    new Set(ids.map(id => image.cluster.broker(id)?.zone)).size
  for (const { name, partitions } of image.topics.values()) {
    const count = ['scratch', 'placed'].includes(name) ? 1 : 3
    for (const { replicas, isr, leader } of partitions) {
      if (replicas.length !== count || isr.length !== count)
        return `${name} is on ${replicas}, in sync on ${isr}`
      if (name === 'placed') continue
      if (replicas.some(id => !data.includes(id)))
        return `${name} is on ${replicas}, not on ${data}`
      if (zoneCount(replicas) < Math.min(count, zoneCount(running)))
        return `${name} is in too few zones`
      if (leader !== replicas[0]) return `${name} is not led by its preferred leader`
    }
  }
  const { records, voterChange, wakeMs } = cluster.plan()
  const isIdle = records.length === 0 && voterChange === undefined && wakeMs === undefined
  return isIdle && roles?.needed.length === 0 ? undefined : 'the autopilot does not come to rest'
}
