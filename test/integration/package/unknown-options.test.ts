// Every public call refuses an option that it does not have, and names the nearest one. The calls
// come from the types of the entry points, so a new one fails here until it has a check.

import { join } from 'node:path'
import { PGlite } from '@electric-sql/pglite'
import { temporaryDirectory } from '@klamm/base/fixture'
import { defineQueue, defineTopic, type Kafka, type ServiceBroker, startBroker } from 'klamm'
import { Kafka as KafkaJs } from 'klamm/kafkajs'
import { SchemaRegistry } from 'klamm/schema-registry'
import { simulate } from 'klamm/simulation'
import { checkHandler, startTestCluster, type TestCluster } from 'klamm/testing'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { type ObjectParameter, objectParameters } from '../../../scripts/api-reference/calls.ts'
import { klamm } from '../../../scripts/package/entries.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'

/** A pattern for ids, with `*` for any name. An id is a call and the index of a parameter. */
function ids(list: string): RegExp[] {
  const words = list.trim().split(/\s+/)
  return words.map(each => new RegExp(`^${each.replaceAll('*', '\\w*')}(?:#\\d)?$`))
}

/** The program implements these, and Klamm calls them. */
const callbacks = ids(`*Options.* *Handlers.* RebalanceHooks.* *Assignor.* Partitioner.* Serde.*
  *erializer.* kafkajs:*Config.* kafkajs:Assigner.* kafkajs:Mechanism.*`)

/** Only Klamm constructs these, or they are errors that copy the fields of what they are given. */
const constructors = ids(`new:Admin new:*Consumer new:Producer new:Pipeline new:Message new:Batch
  new:PartitionStream new:Queue new:Worker new:DeadLetters new:Outbox new:Cluster new:Faults
  new:ServiceBroker new:Simulation new:Headers new:Kafka#1 new:(?!RetryAfter)*Error
  kafkajs:new:(KafkaJS*|Admin|Consumer|Producer)`)

/**
 * Objects that are no options: positions, requests, clients, and the results of other calls, which
 * often have more fields. Also what KafkaJS gives to a custom assigner or authenticator.
 */
const data = ids(`Admin.describeProducers#0 Admin.listOffsets#0 Admin.abortTransaction#0
  Admin.*Voter#0 Admin.*PartitionReassignments#0 Admin.alterReplicaLogDirs#0 Consumer.commit#0
  Consumer.seek#0 Transaction*.sendOffsets Queue*.outputResponse#1 *Steps.invoke#1
  DefinedSteps.waitForEvent#1 *Context.enqueue#0 *Definition.using Probes.fetch ServiceBroker.probes
  TestCluster.reset TestCluster.waitFor*#0 useTestCluster#0 contextOf movePartitions#1
  throttleMoves#1 withOwnAddress readBrokerFile startHostBroker#0 configWarnings
  ProvisionedCluster.* kafkajs:Cluster.* kafkajs:Consumer.(commitOffsets|seek|pause|resume)
  kafkajs:EachBatchPayload.* kafkajs:Transaction.sendOffsets kafkajs:AuthenticationProviderArgs.*`)

/** These refuse an unknown name with the list of the right ones. */
const withoutNearest = ids('readOutput Queue*.erase#0')

function idOf({ entry, owner, name, isConstructor, index }: ObjectParameter): string {
  const start = entry === 'kafkajs' ? 'kafkajs:' : ''
  return `${start}${isConstructor ? 'new:' : ''}${owner ? `${owner}.` : ''}${name}#${index}`
}

type Invoke = (method: string, args: unknown[]) => unknown

function on(receiver: object): Invoke {
  return (method, args) => {
    const result = Reflect.get(receiver, method).apply(receiver, args)
    // A generator starts at its first `next`.
    return result?.[Symbol.asyncIterator]?.().next() ?? result
  }
}

/** How to call the methods of exported classes and interfaces, by their names. */
type Receivers = Record<string, Invoke>

const registry = new SchemaRegistry({ url: 'http://127.0.0.1:1' })
const jobs = { sample: { data: z.unknown() } }

async function streamReceivers(client: Kafka): Promise<Receivers> {
  const producer = client.producer({ transactionalId: 'x' })
  const inTransaction: Invoke = (...call) => producer.transaction(tx => on(tx)(...call))
  const pipeline = client.pipeline({ consumer: { groupId: 'p', topics: ['t'] } })
  const admin = client.admin()
  const configs = { 'share.auto.offset.reset': 'earliest' }
  await admin.alterConfigs({ resources: [{ type: 'group', name: 's', configs }] })
  const shared = client.shareConsumer({ groupId: 's', topics: ['t'] })
  const message = await new Promise<object>(eachMessage => void shared.run({ eachMessage }))
  return {
    Kafka: on(client),
    Admin: on(admin),
    Producer: on(client.producer()),
    Consumer: on(client.consumer({ groupId: 'g', topics: ['t'] })),
    Pipeline: on(pipeline),
    PipelineInput: on(pipeline.consumer),
    PipelineOutput: inTransaction,
    ShareConsumer: on(shared),
    ShareMessage: on(message),
    Transaction: inTransaction,
    TransactionScope: inTransaction,
    SchemaRegistry: on(registry),
  }
}

async function jobReceivers(client: Kafka, pool: PGlite): Promise<Receivers> {
  const queue = await client.queue('q')
  const inStep: Invoke = (...call) => checkHandler((_, { step }) => on(step)(...call))
  const inHandler: Invoke = (...call) => checkHandler((_, context) => on(context)(...call))
  const definition = defineQueue('d', { jobs, client })
  const topic = defineTopic('e', { events: { sample: z.unknown() }, client })
  return {
    Queue: on(queue),
    DeadLetters: on(queue.deadLetters),
    AddedJob: on(await queue.add('sample', {})),
    Worker: on((await client.queue('w')).worker(() => {})),
    Outbox: on(await client.outbox({ pool, createTable: true })),
    Steps: inStep,
    ExactSteps: inStep,
    DefinedSteps: inStep,
    JobContext: inHandler,
    DefinedContext: inHandler,
    KeyState: (...call) => checkHandler((_, { state }) => on(state)(...call), { key: 'k' }),
    QueueDefinition: on(definition),
    DefinedJob: on(definition.jobs.sample),
    TopicDefinition: on(topic),
    TopicSubscription: on(topic.subscription('s')),
  }
}

async function otherReceivers(cluster: TestCluster, broker: ServiceBroker): Promise<Receivers> {
  const kafkaJs = new KafkaJs({
    brokers: cluster.bootstrapServers,
    socketFactory: cluster.socketFactory(),
  })
  const producer = kafkaJs.producer({ transactionalId: 'j' })
  await producer.connect()
  return {
    Cluster: on(cluster),
    TestCluster: on(cluster),
    TestClock: on(cluster.clock),
    Faults: on(cluster.faults),
    Fault: on(await cluster.faults.hold({ api: 'DeleteAcls' })),
    ServiceBroker: on(broker),
    Simulation: (...call) => simulate({ seeds: 1 }, async sim => void on(sim)(...call)),
    ProgramProcess: (...call) =>
      simulate({ seeds: 1 }, async sim => {
        const started = new Promise<object>(resolve => sim.program('p', async it => resolve(it)))
        on(await started)(...call)
      }),
    'kafkajs:Kafka': on(kafkaJs),
    'kafkajs:Admin': on(kafkaJs.admin()),
    'kafkajs:Producer': on(kafkaJs.producer()),
    'kafkajs:Transaction': on(await producer.transaction()),
    'kafkajs:Consumer': on(kafkaJs.consumer({ groupId: 'j' })),
  }
}

/** The outcomes of the hooks that `useTestCluster` has registered. */
const started: unknown[] = []

/** The arguments of the calls for which a value of the right type is not enough. */
function samplesOf(client: Kafka): Record<string, unknown[]> {
  const flow = [{ ref: 'a', queue: defineQueue('f', { jobs, client }).jobs.sample, data: {} }]
  const beforeAll = (start: () => void) => started.push(start())
  return {
    'Steps.waitForAnyEvent#2': ['step', ['event']],
    'DefinedSteps.waitForAnyEvent#2': ['step', ['event']],
    'QueueDefinition.addBulk#0': [{ name: 'sample' }],
    'addFlow#0': [flow[0]],
    'addFlow#1': [flow],
    'Faults.add#0': [{ kind: 'answer', api: 'Produce' }],
    'avro#1': [registry],
    'jsonSchema#1': [registry],
    'protobuf#1': [registry],
    'useTestCluster#1': [{ beforeAll, afterAll() {}, afterEach() {} }],
    'TestClock.advance#1': [1],
    'TestCluster.waitForJob#3': ['q', 'id', 'dead'],
  }
}

test('every public call refuses an unknown option', { timeout: 300_000 }, async () => {
  await using pool = new PGlite()
  await using broker = await startBroker({ dataDirectory: temporaryDirectory(), logLevel: 'error' })
  await using cluster = await startTestCluster({ topics: { t: { messages: ['a'] } }, oauth: true })
  const client = cluster.client({ logger: 'silent' })
  const methods = {
    ...(await streamReceivers(client)),
    ...(await jobReceivers(client, pool)),
    ...(await otherReceivers(cluster, broker)),
  }
  const samples = samplesOf(client)
  const files = Object.entries(klamm.entries).map(([entry, path]) => [
    entry,
    join(repositoryRoot, path),
  ])
  const entries: Record<string, string> = Object.fromEntries(files)
  const parameters = objectParameters(entries)
  const exempt = [...callbacks, ...constructors, ...data]
  const problems = new Set<string>()
  for (const parameter of parameters) {
    const { entry, owner, name, index, isArray, isConstructor, properties } = parameter
    const id = idOf(parameter)
    if (exempt.some(each => each.test(id))) continue
    const exported = await import(entries[entry]!)
    const construct: Invoke = (_, args) => new exported[name](...args)
    const ofOwner = methods[id.split('.')[0]!]
    const invoke = isConstructor ? construct : owner === undefined ? on(exported) : ofOwner
    if (invoke === undefined) {
      problems.add(`${id}: this test has no ${owner} to call`)
      continue
    }
    const meant = properties.reduce((a, b) => (b.length > a.length ? b : a))
    const typo = `${meant}x`
    const args = [...(samples[id] ?? parameter.samples)]
    const given = { ...(samples[id]?.[index] as object), [typo]: true }
    args[index] = isArray ? [given] : given
    const outcome = await (async () =>
      await Promise.all([invoke(name, args), ...started.splice(0)]))().then(
      () => 'it was accepted',
      (error: Error) => error.message,
    )
    const offer = withoutNearest.some(each => each.test(id)) ? '' : `.*did you mean '?${meant}\\b`
    if (!new RegExp(typo + offer).test(outcome)) problems.add(`${id}: ${outcome}`)
  }
  expect([...problems]).toEqual([])
  expect(parameters.length).toBeGreaterThan(300)
  expect(exempt.filter(pattern => !parameters.some(each => pattern.test(idOf(each))))).toEqual([])
})
