// One cluster with real brokers, driven by AWS's SDK from its creation to its deletion.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { Kafka } from '@klamm/client'
import { generateAuthTokenFromCredentialsProvider } from 'aws-msk-iam-sasl-signer-js'
import type * as MskEntry from 'klamm/msk'
import { expect, onTestFinished, test } from 'vitest'
import { credentials, guardAws, region } from '../aws/guard.ts'
import { freePorts } from '../free-ports.ts'
import { startKlamm } from '../klamm-process.ts'
import { requireBundled } from '../package/bundled.ts'
import {
  clientsOf,
  completed,
  current,
  deleted,
  described,
  leaves,
  type Msk,
  smallest,
} from './sdk.ts'

// Use the same bundle as the klamm command, so that the cluster's version does not change when the
// test switches servers.
const { startMsk } = requireBundled('klamm/msk') as typeof MskEntry

const alice = { username: 'alice', password: 'a secret of alice' }
const secretArn = `arn:aws:secretsmanager:${region}:123456789012:secret:AmazonMSK_alice-x1Y2z3`

test('a cluster survives restarts, a kill and updates under load without a failed send', async () => {
  const aws = await guardAws()
  const [home, secretsFile] = [join(aws.directory, 'home'), join(aws.directory, 'secrets.json')]
  writeFileSync(secretsFile, JSON.stringify({ AmazonMSK_alice: alice }))
  const options = { home, secretsFile, keysFile: aws.keysFile, brokerPort: await freePorts(200) }
  let server = await startMsk(options)
  onTestFinished(async () => {
    await server.close()
    await aws[Symbol.asyncDispose]()
  })
  let { msk } = clientsOf(server.endpoint)
  const ClusterArn = await create(msk)
  await checkTopics(msk, ClusterArn)
  const { iam, scram } = await kafkaClients(msk, ClusterArn, server.caFile)
  const sent = new Set<string>()
  const failures: unknown[] = []
  const stop = await startLoad('before the restart', scram, sent, failures)
  await stop()

  // Run the next server with the klamm command, in a process that can be killed.
  await server.close()
  const command = await serve('--home', home, '--keys', aws.keysFile, '--secrets', secretsFile)
  ;({ msk } = clientsOf(command.endpoint))
  expect(await leaves(msk, ClusterArn, 'HEALING')).toMatchObject({ State: 'ACTIVE' })
  await using loads = new AsyncDisposableStack()
  for (const [name, kafka] of Object.entries({ iam, scram })) {
    loads.defer(await startLoad(name, kafka, sent, failures))
  }

  // The second config is static, so the brokers restart one at a time.
  const ServerProperties = Buffer.from('log.retention.ms=123456789\nreplica.lag.time.max.ms=20000')
  const { Arn } = await msk.createConfiguration({ Name: 'tuned', ServerProperties })
  const ConfigurationInfo = { Arn, Revision: 1 }
  const rolling = await msk.updateClusterConfiguration({
    ...(await current(msk, ClusterArn)),
    ConfigurationInfo,
  })
  const journal = join(home, 'clusters', ClusterArn.slice(-12), 'provision.json')
  await expect.poll(() => readFileSync(journal, 'utf8')).toContain('restarts: replica.lag')
  await command.kill()
  expect(readFileSync(join(home, 'msk.json'), 'utf8')).toContain('"state": "running"')
  server = await startMsk(options)
  ;({ msk } = clientsOf(server.endpoint))
  await completed(msk, rolling)

  const scaleOut = { ...(await current(msk, ClusterArn)), TargetNumberOfBrokerNodes: 4 }
  await completed(msk, await msk.updateBrokerCount(scaleOut))
  const TargetBrokerEBSVolumeInfo = [{ KafkaBrokerNodeId: 'All', VolumeSizeGB: 2 }]
  await completed(
    msk,
    await msk.updateBrokerStorage({
      ...(await current(msk, ClusterArn)),
      TargetBrokerEBSVolumeInfo,
    }),
  )
  await loads.disposeAsync()
  expect(failures).toEqual([])
  expect(await described(msk, ClusterArn)).toMatchObject({
    State: 'ACTIVE',
    NumberOfBrokerNodes: 4,
  })
  expect((await msk.listNodes({ ClusterArn })).NodeInfoList).toHaveLength(4)
  await checkBrokers(iam, sent.size)
  await scaleIn(msk, ClusterArn, iam, sent.size)
  await scaleStorage(server.endpoint, ClusterArn)
  await expect.poll(() => readFileSync(journal, 'utf8')).toContain('"maximum": "20GiB"')

  await deleted(msk, ClusterArn)
  expect(readdirSync(join(home, 'clusters'))).toEqual([])
}, 600_000)

async function create(msk: Msk): Promise<string> {
  const { ClusterArn = '' } = await msk.createCluster({
    ...smallest,
    BrokerNodeGroupInfo: {
      ...smallest.BrokerNodeGroupInfo,
      StorageInfo: { EbsStorageInfo: { VolumeSize: 1 } },
    },
    ClientAuthentication: { Sasl: { Iam: { Enabled: true }, Scram: { Enabled: true } } },
  })
  const { State, StateInfo } = await leaves(msk, ClusterArn, 'CREATING')
  expect({ State, StateInfo }).toEqual({ State: 'ACTIVE' })
  const associated = await msk.batchAssociateScramSecret({ ClusterArn, SecretArnList: [secretArn] })
  expect(associated.UnprocessedScramSecrets).toEqual([])
  return ClusterArn
}

/** Exercises the topic operations. Afterwards, the topic `orders` exists with four partitions. */
async function checkTopics(msk: Msk, ClusterArn: string): Promise<void> {
  const encoded = (configs: object) => Buffer.from(JSON.stringify(configs)).toString('base64')
  const topic = { ClusterArn, TopicName: 'orders' }
  const orders = { ...topic, PartitionCount: 2, ReplicationFactor: 2 }
  await msk.createTopic({ ...orders, Configs: encoded({ 'retention.bytes': 10 ** 9 }) })
  await expect(msk.createTopic(orders)).rejects.toMatchObject({ name: 'TopicExistsException' })
  const other = { ...orders, TopicName: 'other' }
  await expect(msk.createTopic({ ...other, ReplicationFactor: 3 })).rejects.toMatchObject({
    name: 'BadRequestException',
  })
  await msk.createTopic(other)
  await msk.deleteTopic(other)
  await msk.updateTopic({ ...topic, PartitionCount: 4 })
  await msk.updateTopic({ ...topic, Configs: encoded({ 'max.message.bytes': '5000' }) })
  // Brokers learn of a change a moment after the controller has made it.
  const configs = async () => JSON.parse(atob((await msk.describeTopic(topic)).Configs ?? ''))
  await expect.poll(configs).toMatchObject({ 'max.message.bytes': '5000', 'retention.bytes': '-1' })
  const listed = async () => (await msk.listTopics({ ClusterArn, TopicNameFilter: 'o' })).Topics
  await expect
    .poll(listed)
    .toMatchObject([
      { TopicName: 'orders', PartitionCount: 4, ReplicationFactor: 2, OutOfSyncReplicaCount: 0 },
    ])
  await expect(msk.describeTopic(other)).rejects.toMatchObject({ name: 'NotFoundException' })
  const { NextToken } = await msk.describeTopicPartitions({ ...topic, MaxResults: 3 })
  const { Partitions } = await msk.describeTopicPartitions({ ...topic, NextToken })
  expect(Partitions).toMatchObject([{ Partition: 3, Isr: expect.arrayContaining([1, 2]) }])
}

async function scaleIn(msk: Msk, ClusterArn: string, kafka: Kafka, records: number) {
  const request = { ...(await current(msk, ClusterArn)), TargetNumberOfBrokerNodes: 2 }
  await completed(msk, await msk.updateBrokerCount(request))
  expect((await msk.listNodes({ ClusterArn })).NodeInfoList).toHaveLength(2)
  await using admin = kafka.admin()
  const offsets = await admin.fetchTopicOffsets('orders')
  expect(offsets.reduce((sum, { high }) => sum + Number(high), 0)).toBe(records)
}

/**
 * Registers a storage scaling policy. The policy changes nothing on the brokers, but the
 * provisioner must store it.
 */
async function scaleStorage(endpoint: string, ResourceId: string): Promise<void> {
  const { scaling } = clientsOf(endpoint)
  const ScalableDimension = 'kafka:broker-storage:VolumeSize'
  const scope = { ServiceNamespace: 'kafka', ScalableDimension, ResourceId } as const
  await scaling.registerScalableTarget({ ...scope, MinCapacity: 1, MaxCapacity: 20 })
  await scaling.putScalingPolicy({
    ...scope,
    PolicyName: 'grow',
    TargetTrackingScalingPolicyConfiguration: {
      TargetValue: 60,
      PredefinedMetricSpecification: { PredefinedMetricType: 'KafkaBrokerStorageUtilization' },
    },
  })
}

async function kafkaClients(msk: Msk, ClusterArn: string, caFile: string) {
  const servers = await msk.getBootstrapBrokers({ ClusterArn })
  const ssl = { ca: readFileSync(caFile, 'utf8') }
  const oauthBearerProvider = async () => {
    const options = { region, awsCredentialsProvider: async () => credentials }
    return { value: (await generateAuthTokenFromCredentialsProvider(options)).token }
  }
  return {
    iam: new Kafka({
      brokers: servers.BootstrapBrokerStringSaslIam!,
      ssl,
      sasl: { mechanism: 'oauthbearer', oauthBearerProvider },
    }),
    scram: new Kafka({
      brokers: servers.BootstrapBrokerStringSaslScram!,
      ssl,
      sasl: { mechanism: 'scram-sha-512', ...alice },
    }),
  }
}

async function serve(...args: string[]) {
  const { child, err, code } = startKlamm(['msk', 'serve', '--port', '0', ...args])
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await code
  }
  // A graceful shutdown also stops the brokers.
  onTestFinished(async () => {
    child.kill('SIGTERM')
    await code
  })
  for await (const line of createInterface({ input: Readable.from(child.stdout) })) {
    const [, endpoint] = /^ready: endpoint (http:\/\/127\.0\.0\.1:\d+)$/.exec(line) ?? []
    if (endpoint !== undefined) return { endpoint, kill }
  }
  throw new Error(`klamm msk serve did not become ready: ${err()}`)
}

/** Sends until the returned function is called, each time to the next partition. */
async function startLoad(name: string, kafka: Kafka, sent: Set<string>, failures: unknown[]) {
  const producer = kafka.producer()
  const send = async (i: number): Promise<void> => {
    await producer.send({
      topic: 'orders',
      messages: [{ value: `${name} ${i}`, partition: i % 4 }],
    })
    sent.add(`${name} ${i}`)
  }
  await send(0)
  let count = 1
  const sends: Promise<unknown>[] = []
  const timer = setInterval(
    () => sends.push(send(count++).catch(error => failures.push(error))),
    200,
  )
  return async (): Promise<void> => {
    clearInterval(timer)
    await Promise.all(sends)
    await producer.close()
  }
}

async function checkBrokers(kafka: Kafka, records: number): Promise<void> {
  await using admin = kafka.admin()
  const offsets = await admin.fetchTopicOffsets('orders')
  expect(offsets.reduce((sum, { high }) => sum + Number(high), 0)).toBe(records)
  const [{ partitions = [] } = {}] = await admin.describeTopics(['orders'])
  expect(new Set(partitions.flatMap(({ replicas }) => replicas)).size).toBe(4)
  for (const name of ['1', '2', '3', '4']) {
    const values = async () => {
      const [found] = await admin.describeConfigs({ resources: [{ type: 'broker', name }] })
      return Object.fromEntries([...found!.configs].map(([key, { value }]) => [key, value]))
    }
    await expect.poll(values).toMatchObject({
      'log.retention.ms': '123456789',
      'replica.lag.time.max.ms': '20000',
      'log.dir.max.bytes': `${2 * 2 ** 30}`,
      'auto.create.topics.enable': 'false',
    })
  }
}
