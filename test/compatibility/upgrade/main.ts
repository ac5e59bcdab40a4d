// npm run suite -- upgrade-test: a rolling upgrade from the last release to this checkout, and the
// rollback, under the load of three clients, transactions and jobs. It checks the history of all
// clients.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import { execute, keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { Command } from 'commander'
import { checkOut, lastRelease } from '../../../scripts/checkout.ts'
import { type BrokerHost, BrokerProcesses } from '../../chaos/broker-processes.ts'
import { ProxyNetwork } from '../../chaos/proxy-network.ts'
import { HistoryFile, readHistory } from '../../history/history-file.ts'
import { MixedLoad } from '../../history/mixed-load.ts'
import { Recorder } from '../../history/recorder.ts'
import { TransactionalLoad } from '../../history/transactional-load.ts'
import { verdictOf } from '../../history/verdict.ts'
import { eventually } from '../../integration/eventually.ts'
import { migrationStory } from '../../integration/interop/group-story.ts'
import { openKafkaJs } from '../../integration/interop/kafkajs.ts'
import { queueScenarios } from '../../integration/interop/queue-scenarios.ts'
import { Site } from '../../integration/interop/site.ts'
import { QueueLoad } from './queue-load.ts'
import { ReclaimLoad } from './reclaim-load.ts'
import { rollBackAndUpgrade } from './rollback.ts'
import { hasJournal, watchPushes } from './small-writes.ts'
import { StepLoad } from './step-load.ts'
import { passJobsBetween } from './step-turns.ts'

const cli = join(import.meta.dirname, '../../../packages/cli/src/main.ts')
const topics = { topic: 'upgrade', transactional: 'transactions', copies: 'copies' }
const partitionCount = 3
/** The number of records that must be acknowledged between two steps of the upgrade. */
const recordsPerStep = 2_000
const jobsPerStep = 100

const { from } = new Command('upgrade-test')
  .description('upgrades three brokers one at a time while clients produce, consume and run jobs')
  .option('--from <commit>', 'the commit to start with', lastRelease().commit)
  .parse()
  .opts<{ readonly from: string }>()

const scratch = keptDirectory('upgrade')
try {
  console.log(`upgrading from ${from}`)
  const checkout = checkOut(from)
  await rollBackAndUpgrade(join(scratch, 'rollback'), checkout)
  console.log('one broker was rolled back and upgraded again, with all its records')
  await run(scratch, checkout)
  removeDirectory(scratch)
} catch (error) {
  console.error(error)
  console.error(`FAILED; the log files are in ${scratch}`)
  process.exit(1)
}
// A closed consumer of @platformatic/kafka may keep its heartbeat timer.
process.exit(0)

async function run(directory: string, checkout: string): Promise<void> {
  const hosts: BrokerHost[] = [1, 2, 3].map(brokerId => ({ brokerId, checkout }))
  const network = new ProxyNetwork()
  const pushes = watchPushes(network)
  await using brokers = await BrokerProcesses.start(directory, hosts, network)
  const journaled = () => brokers.brokerIds.filter(id => hasJournal(directory, id))
  const { bootstrapServers } = brokers
  const klamm = async (...args: readonly string[]): Promise<string> => {
    const all = [cli, ...args, '-b', bootstrapServers.join(',')]
    return (await execute(process.execPath, all)).stdout.trim()
  }
  await using site = new Site(bootstrapServers)
  await site.admin.createTopics({
    topics: Object.values(topics).map(topic => ({ topic, numPartitions: partitionCount })),
  })
  const history = new HistoryFile(join(directory, 'history.jsonl'))
  const recorder = new Recorder(event => history.add(event))
  const random = seededRandom(1)
  const common = { recorder, bootstrapServers, partitionCount, random, maxLifeMs: 30_000 }
  const pace = { recordsPerCall: 10, sendPauseMs: 50, membersVanish: false }
  const load = new MixedLoad({ ...common, ...pace, topic: topics.topic })
  const { transactional: topic, copies: copyTopic } = topics
  const transactions = new TransactionalLoad({ ...common, topic, copyTopic })
  const options = { brokers: bootstrapServers, logger: 'error' } as const
  load.start()
  transactions.start()
  const { Kafka: Released } = await import(join(checkout, 'packages/client/src/index.ts'))
  const jobs = await QueueLoad.start([new Released(options), new Kafka(options)])
  const steps = await StepLoad.start(new Released(options))
  const reminders = await ReclaimLoad.start(new Kafka(options))
  await progress(load, jobs)
  const restart = async (host: BrokerHost, next: string | undefined, lost?: string) => {
    assert.equal(await brokers.stop(host.brokerId, 'SIGTERM'), '0')
    if (lost !== undefined) rmSync(join(directory, lost), { recursive: true })
    host.checkout = next
    assert.ok(await brokers.start(host.brokerId), `broker ${host.brokerId} must start`)
    await klamm('cluster', 'health', '--wait', '--timeout', '120')
    await progress(load, jobs)
    const what = next === undefined ? 'upgraded' : 'rolled back'
    console.log(`broker ${host.brokerId} is ${what}; ${load.ackedCount} records so far`)
  }
  const [first, second, third] = hosts as [BrokerHost, BrokerHost, BrokerHost]
  await restart(first, undefined)
  await steps.addClient(new Kafka(options))
  await reminders.stopAfterReclaiming()
  await restart(second, undefined)
  // The last broker builds its job tables from logs that both releases have reclaimed.
  await restart(third, undefined, 'broker-3/jobs-1')
  await klamm('cluster', 'upgrade')
  await progress(load, jobs)
  await eventually(async () => pushes.acknowledgers.size === 3 || undefined, 'pushes to all')
  await eventually(async () => journaled().length === 3 || undefined, 'journals on all brokers')
  await eventually(async () => transactions.committedCount >= 50 || undefined, 'transactions')
  await migrationStory(site, openKafkaJs(bootstrapServers))
  for (const scenario of Object.values(queueScenarios)) await scenario(site)
  for (const host of hosts) await restart(host, checkout)
  await Promise.all([load.stop(), transactions.stop()])
  assert.deepEqual(await jobs.finish(), [])
  await steps.finish()
  await passJobsBetween(new Kafka(options), new Released(options))
  await reminders.finish(3)
  const recordCount = await load.readAll()
  await transactions.readAll()
  recorder.flush()
  history[Symbol.dispose]()
  const { explanations } = await verdictOf(() => readHistory(history.path))
  assert.deepEqual([...explanations, ...load.givenUp], [])
  const counts = `${transactions.committedCount} transactions, ${jobs.completedCount} jobs`
  console.log(`ok: ${recordCount} records, ${counts}`)
}

async function progress(load: MixedLoad, jobs: QueueLoad): Promise<void> {
  const goal = load.ackedCount + recordsPerStep
  const jobGoal = jobs.completedCount + jobsPerStep
  await eventually(async () => load.ackedCount >= goal || undefined, 'acknowledged records')
  await eventually(async () => jobs.completedCount >= jobGoal || undefined, 'completed jobs')
}
