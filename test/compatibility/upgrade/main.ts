// npm run suite -- upgrade-test: a rolling upgrade from each release to this checkout, under the
// load of three clients and of every feature that the release has. Afterwards it uses all features,
// and checks the history of all clients. It also tests a rollback.

import assert from 'node:assert/strict'
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import { execute, keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Kafka, KafkaError } from '@klamm/client'
import { Command } from 'commander'
import { checkOut, releaseCommits } from '../../../scripts/checkout.ts'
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
import { deployBlueGreen } from './blue-green.ts'
import { useNewQueues } from './old-clients.ts'
import { QueueLoad } from './queue-load.ts'
import { ReclaimLoad } from './reclaim-load.ts'
import { rollBackAndUpgrade } from './rollback.ts'
import { hasJournal, watchPushes } from './small-writes.ts'
import { StepLoad } from './step-load.ts'

const cli = join(import.meta.dirname, '../../../packages/cli/src/main.ts')
const topics = { topic: 'upgrade', transactional: 'transactions', copies: 'copies' }
const partitionCount = 3
/** The number of records that must be acknowledged between two steps of the upgrade. */
const recordsPerStep = 2_000
const jobsPerStep = 100

const releases = releaseCommits()

const { from } = new Command('upgrade-test')
  .description('upgrades three brokers one at a time while clients produce, consume and run jobs')
  .option('--from <releases...>', 'the releases or commits to start with', [...releases.keys()])
  .parse()
  .opts<{ readonly from: readonly string[] }>()

for (const release of from) {
  const directory = keptDirectory('upgrade')
  try {
    console.log(`upgrading from ${release}`)
    const checkout = checkOut(releases.get(release) ?? release)
    await rollBackAndUpgrade(join(directory, 'rollback'), checkout)
    console.log('one broker was rolled back and upgraded again, with all its records')
    const { Kafka: Released } = await import(join(checkout, 'packages/client/src/index.ts'))
    const needsControl = !existsSync(join(checkout, 'packages/broker/src/apis/control-topic.ts'))
    if ('queue' in Released.prototype) await useNewQueues(Released, needsControl)
    // The only release whose autopilot makes no standby replicas.
    if (release === '0.3.0') {
      await deployBlueGreen(join(directory, 'blue-green'), checkout)
      console.log('the new instances of a blue-green deploy were ready only with all the data')
    }
    await run(directory, checkout)
    removeDirectory(directory)
  } catch (error) {
    console.error(error)
    console.error(`FAILED; the log files are in ${directory}`)
    process.exit(1)
  }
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
  const startFeatures = async (clients: readonly (typeof Kafka)[]): Promise<QueueLoad> => {
    transactions.start()
    return await QueueLoad.start(clients.map(Client => new Client(options)))
  }
  load.start()
  const features = await site.admin.describeFeatures()
  const hasFeatures = features.some(({ name, level }) => name === 'share.version' && level > 0)
  const hasStores = features.some(({ name, level }) => name === 'klamm.version' && level >= 4)
  const released = await import(join(checkout, 'packages/client/src/index.ts'))
  let jobs = hasFeatures ? await startFeatures([released.Kafka, Kafka]) : undefined
  const steps = hasStores ? await StepLoad.start(new released.Kafka(options)) : undefined
  const reminders = hasStores ? await ReclaimLoad.start(new Kafka(options)) : undefined
  await progress(load, jobs)
  for (const host of hosts) {
    // While a broker without these features is running, they must stay disabled.
    for (const name of hasFeatures ? [] : ['transaction.version', 'share.version']) {
      await assert.rejects(site.admin.updateFeatures({ updates: [{ name, level: 2 }] }), KafkaError)
    }
    if (host.brokerId === 2) await reminders?.stopAfterReclaiming()
    assert.equal(await brokers.stop(host.brokerId, 'SIGTERM'), '0')
    // The last broker builds its job tables from logs that both releases have reclaimed.
    if (hasStores && host.brokerId === 3)
      rmSync(join(directory, 'broker-3', 'jobs-1'), { recursive: true })
    host.checkout = undefined
    assert.ok(await brokers.start(host.brokerId), `broker ${host.brokerId} must start`)
    await klamm('cluster', 'health', '--wait', '--timeout', '120')
    if (host.brokerId === 1) await steps?.addClient(new Kafka(options))
    await progress(load, jobs)
    console.log(`broker ${host.brokerId} is upgraded; ${load.ackedCount} records so far`)
  }
  const early = hasStores ? [] : [...pushes.senders, ...journaled()]
  assert.deepEqual(early, [], 'pushes and journals must wait for their feature level')
  await klamm('cluster', 'upgrade')
  jobs ??= await startFeatures([Kafka])
  await progress(load, jobs)
  await eventually(async () => pushes.acknowledgers.size === 3 || undefined, 'pushes to all')
  await eventually(async () => journaled().length === 3 || undefined, 'journals on all brokers')
  await eventually(async () => transactions.committedCount >= 50 || undefined, 'transactions')
  await migrationStory(site, openKafkaJs(bootstrapServers))
  for (const scenario of Object.values(queueScenarios)) await scenario(site)
  await Promise.all([load.stop(), transactions.stop()])
  assert.deepEqual(await jobs.finish(), [])
  await steps?.finish()
  await reminders?.finish(3)
  const recordCount = await load.readAll()
  await transactions.readAll()
  recorder.flush()
  history[Symbol.dispose]()
  const { explanations } = await verdictOf(() => readHistory(history.path))
  assert.deepEqual([...explanations, ...load.givenUp], [])
  const counts = `${transactions.committedCount} transactions, ${jobs.completedCount} jobs`
  console.log(`ok: ${recordCount} records, ${counts}`)
}

async function progress(load: MixedLoad, jobs: QueueLoad | undefined): Promise<void> {
  const goal = load.ackedCount + recordsPerStep
  const jobGoal = jobs === undefined ? 0 : jobs.completedCount + jobsPerStep
  await eventually(async () => load.ackedCount >= goal || undefined, 'acknowledged records')
  await eventually(
    async () => (jobs?.completedCount ?? 0) >= jobGoal || undefined,
    'completed jobs',
  )
}
