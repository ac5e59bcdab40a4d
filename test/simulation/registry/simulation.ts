// Runs the schema registry under faults while its topic is compacted. Then every broker restarts,
// and must serve what a replay of the whole log gives (REG-5).

import { Buffer } from 'node:buffer'
import { seededRandom } from '@klamm/base'
import { batchesOf } from '../checkers/log-reading.ts'
import { newCluster, outcomeOf, Steps, startFaults } from '../jobs/running.ts'
import { faultsOf } from '../jobs/scenario.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import { History, levelOf, type Stored } from './history.ts'
import { type Answer, type Ask, Load, subjects } from './load.ts'
import { Registries } from './site.ts'

export const defaultFaultsMs = 10_000

const config = {
  'log.roll.ms': '300',
  'log.cleaner.backoff.ms': '400',
  'log.cleaner.min.cleanable.ratio': '0',
}

type Counts = Readonly<Record<'answers' | 'records' | 'compacted', number>>

export async function simulateRegistry(
  seed: number,
  durationMs: number = defaultFaultsMs,
  withText = false,
): Promise<RunResult & Counts> {
  const random = seededRandom(`registry ${seed}`)
  const faults = faultsOf(random, seed, durationMs)
  const registries = new Registries()
  const clusterOptions = () => ({ schemaRegistry: registries.option })
  const cluster = newCluster(faults, withText, config, { clusterOptions })
  const { clock } = cluster.world.node('load').start()
  const replicas = () =>
    cluster.running.flatMap(each => each.partitions.all.filter(p => p.topicName === '_schemas'))
  const seen = new History()
  const history = (): History => {
    seen.follow(replicas())
    return seen
  }
  const ask: Ask = (brokerId, line, body) => {
    const broker = cluster.broker(brokerId)
    const isGone = () => broker === undefined || cluster.broker(brokerId) !== broker
    return registries.ask({ clock, isGone }, brokerId, line, body)
  }
  const insist: Insist = async (...request) => {
    for (; ; await clock.sleep(100)) {
      const answer = await ask(...request)
      if (answer !== undefined && answer.status < 500) return answer.body
    }
  }
  const load = new Load({ clock, random: random.fork('load'), ask, history })
  const steps = new Steps(cluster, () => {
    if (load.failure !== undefined) throw load.failure
    history()
  })
  const whole = () =>
    steps.until('LIV heal', () => (cluster.isRedundant() ? undefined : 'a replica lags'))
  // Random faults rarely replace a leader without an uncommitted record to hold its reads back.
  const cutOffLeader = async (): Promise<void> => {
    const leader = replicas().find(each => each.leader !== undefined)?.brokerId ?? 1
    load.readOnlyBrokers = cluster.brokerIds
    await steps.runFor(300)
    load.readOnlyBrokers = [leader]
    const others = cluster.brokerIds.filter(id => id !== leader).map(id => `broker-${id}`)
    cluster.world.network.partition([[`broker-${leader}`], others])
    await steps.runFor(4_000)
    cluster.world.network.heal()
  }
  const outcome = await outcomeOf(cluster, withText, async () => {
    await steps.boot()
    load.start(cluster.brokerIds)
    await steps.runFor(1_000)
    const { heal } = startFaults(cluster, faults)
    await steps.runFor(durationMs)
    heal()
    await whole()
    await cutOffLeader()
    await steps.done('LIV load', load.stop())
    await whole()
    await steps.done('LIV-P', deleteHighestId(insist))
    await steps.runFor(2_000)
    for (const id of cluster.brokerIds) cluster.crash(id, 'process')
    await steps.boot()
    await steps.done('LIV-P', checkServed(insist, history, cluster.brokerIds))
  })
  const [replica] = replicas()
  const left = replica === undefined ? [] : [...batchesOf(replica, 0, replica.log.logEndOffset)]
  const compacted = seen.endOffset - left.reduce((sum, each) => sum + each.header.recordCount, 0)
  return { ...outcome, answers: load.answers, records: seen.endOffset, compacted }
}

/** Repeats a request until it is answered, and resolves with the body. */
type Insist = (...request: Parameters<Ask>) => Promise<Answer['body']>

function registerNew(insist: Insist, name: string): Promise<{ readonly id: number }> {
  const schema = JSON.stringify({ type: 'record', name, fields: [{ name, type: 'int' }] })
  return insist(1, `POST /subjects/${name}/versions`, Buffer.from(JSON.stringify({ schema })))
}

/** After compaction, no schema in the log has the highest id. */
async function deleteHighestId(insist: Insist): Promise<void> {
  await registerNew(insist, 'highest')
  await insist(2, 'DELETE /subjects/highest')
  await insist(3, 'DELETE /subjects/highest?permanent=true')
  // Compaction skips the last batch.
  await insist(1, 'PUT /config/highest', Buffer.from('{"compatibility":"NONE"}'))
}

async function checkServed(insist: Insist, history: () => History, brokerIds: readonly number[]) {
  const textOf = (versions: readonly Stored[]) =>
    versions.map(v => `${v.subject} ${v.version} ${v.id} ${v.deleted === true} ${v.schema}`).join()
  for (const id of brokerIds) {
    const served = textOf(await insist(id, 'GET /schemas?deleted=true'))
    const replayed = textOf(history().last.versions)
    demand('REG-5', served === replayed, () => `broker ${id} has ${served}, not ${replayed}`)
    for (const subject of subjects) {
      const { compatibilityLevel } = await insist(id, `GET /config/${subject}?defaultToGlobal=true`)
      demand('REG-5', compatibilityLevel === levelOf(history().last, subject), () => {
        return `broker ${id} has the level ${compatibilityLevel} for ${subject}`
      })
    }
  }
  const { id } = await registerNew(insist, 'last')
  demand('REG-3', history().meanings.has(id), () => `the last schema got the id ${id}`)
}
