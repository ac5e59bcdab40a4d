// Tests the MSK API through the AWS SDK, on a fake provisioner without brokers. clusters.test.ts
// uses real brokers.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type CreateClusterRequest, paginateListClustersV2 } from '@aws-sdk/client-kafka'
import { describe, expect, test } from 'vitest'
import { region } from '../aws/guard.ts'
import { hold } from './fake-provisioner.ts'
import { fakeServer } from './fake-server.ts'
import {
  clientsOf,
  completed,
  current,
  deleted,
  described,
  leaves,
  rejection,
  smallest,
} from './sdk.ts'

const { fake, options, server, msk, scaling, created } = await fakeServer()
const { home, secretsFile, brokerPort } = options

function group(more: object) {
  return { BrokerNodeGroupInfo: { ...smallest.BrokerNodeGroupInfo, ...more } }
}

const withScram = { ClientAuthentication: { Sasl: { Scram: { Enabled: true } } } }
const secretArn = (name: string) => `arn:aws:secretsmanager:${region}:123456789012:secret:${name}`

const inputs = {
  NumberOfBrokerNodes: 6,
  BrokerNodeGroupInfo: {
    InstanceType: 'kafka.m5.4xlarge',
    ClientSubnets: ['subnet-c', 'subnet-a', 'subnet-b'],
    SecurityGroups: ['sg-1'],
    StorageInfo: {
      EbsStorageInfo: {
        VolumeSize: 20,
        ProvisionedThroughput: { Enabled: true, VolumeThroughput: 250 },
      },
    },
  },
  ClientAuthentication: {
    Sasl: { Scram: { Enabled: true }, Iam: { Enabled: true } },
    Unauthenticated: { Enabled: true },
  },
  EncryptionInfo: { EncryptionInTransit: { ClientBroker: 'TLS_PLAINTEXT', InCluster: false } },
  EnhancedMonitoring: 'PER_BROKER',
  OpenMonitoring: { Prometheus: { JmxExporter: { EnabledInBroker: true } } },
  LoggingInfo: { BrokerLogs: { S3: { Enabled: false, Bucket: 'logs' } } },
} satisfies Partial<CreateClusterRequest>

describe('clusters', () => {
  test('the v1 and v2 APIs describe every input, and the provisioner gets the matching spec', async () => {
    const release = hold(fake)
    const Tags = { team: 'shop' }
    const Provisioned = { ...inputs, KafkaVersion: '3.9.x' }
    const { ClusterArn = '', ...response } = await msk.createClusterV2({
      ClusterName: 'Big_1',
      Tags,
      Provisioned,
    })
    expect(response).toMatchObject({ State: 'CREATING', ClusterType: 'PROVISIONED' })
    expect(ClusterArn).toMatch(/^arn:aws:kafka:eu-central-1:\d{12}:cluster\/Big_1\/[\da-f-]{36}$/)
    await expect(msk.getBootstrapBrokers({ ClusterArn })).rejects.toMatchObject(
      rejection('BadRequest', 'is CREATING'),
    )
    release()
    const software = { CurrentBrokerSoftwareInfo: { KafkaVersion: '3.9.x' } }
    expect(await leaves(msk, ClusterArn, 'CREATING')).toMatchObject({
      ...inputs,
      ...software,
      Tags,
      State: 'ACTIVE',
    })
    expect((await msk.describeClusterV2({ ClusterArn })).ClusterInfo).toMatchObject({
      Tags,
      Provisioned: { ...inputs, ...software },
    })
    expect(fake.cluster(ClusterArn).spec).toMatchObject({
      network: { subnets: { 'euc1-az1': '127.0.0.1/32', 'euc1-az3': '127.0.0.1/32' } },
      brokersPerZone: 2,
      brokerType: 'xlarge',
      storage: { size: '20GiB' },
      access: { iam: { anyKey: true } },
      monitoring: { port: brokerPort, enabled: true },
      config: {
        'auto.create.topics.enable': 'false',
        'min.insync.replicas': '2',
        'log.dir.max.write.bytes.per.second': 250 * 2 ** 20,
      },
    })
    const servers = (offset: number) =>
      [1, 2, 3].map(id => `127.0.0.1:${brokerPort + offset + id}`).join()
    expect(await msk.getBootstrapBrokers({ ClusterArn })).toMatchObject({
      BootstrapBrokerString: servers(0),
      BootstrapBrokerStringTls: servers(50),
      BootstrapBrokerStringSaslScram: servers(100),
      BootstrapBrokerStringSaslIam: servers(150),
    })
    const { NodeInfoList = [] } = await msk.listNodes({ ClusterArn })
    expect(NodeInfoList).toHaveLength(6)
    expect(NodeInfoList[3]?.BrokerNodeInfo).toMatchObject({ BrokerId: 4, ClientSubnet: 'subnet-c' })
  })

  test.each<[object, string]>([
    [{ NumberOfBrokerNodes: 3 }, 'multiple of the number of client subnets (2), got 3'],
    [{ NumberOfBrokerNodes: 32 }, 'must be at most 30'],
    [{ ClusterName: '../x' }, 'clusterName must be 1 to 64 letters'],
    [{ KafkaVersion: '9' }, 'kafkaVersion must be one of'],
    [group({ ClientSubnets: ['a', 'a'] }), 'two or three different entries'],
    [group({ InstanceType: 'kafka.m9.large' }), 'must be one of kafka.t3.small'],
    [group({ InstanceType: 'express.m7g.large' }), 'three entries for Express brokers'],
    [
      group({ ConnectivityInfo: { PublicAccess: { Type: 'SERVICE_PROVIDED_EIPS' } } }),
      'public access',
    ],
    [{ StorageMode: 'COLD' }, 'storageMode'],
    [{ LoggingInfo: { BrokerLogs: { CloudWatchLogs: { Enabled: true } } } }, 'CloudWatch Logs'],
    [{ EncryptionInfo: { EncryptionAtRest: { DataVolumeKMSKeyId: 'key' } } }, 'encryption at rest'],
    [{ ClientAuthentication: { Tls: { CertificateAuthorityArnList: ['ca'] } } }, 'Private CA'],
    [{ ClientAuthentication: { Unauthenticated: { Enabled: false } } }, 'must enable at least one'],
    [
      { ...withScram, EncryptionInfo: { EncryptionInTransit: { ClientBroker: 'PLAINTEXT' } } },
      'for SASL',
    ],
    [
      { ConfigurationInfo: { Arn: 'none', Revision: 1 } },
      "Configuration ARN does not exist: 'none'",
    ],
  ])('a cluster with %j is rejected and leaves nothing behind', async (change, message) => {
    await expect(msk.createCluster({ ...smallest, ...change })).rejects.toMatchObject(
      rejection('BadRequest', message),
    )
    expect((await msk.listClusters({})).ClusterInfoList).toEqual([])
  })

  test('lists are per region, filtered by prefix, and stable while clusters are deleted', async () => {
    const arns: string[] = []
    for (const ClusterName of ['a1', 'a2', 'b']) arns.push(await created({ ClusterName }))
    expect(new Set(arns.map(arn => fake.cluster(arn).spec?.monitoring?.port)).size).toBe(3)
    const { ClusterInfoList = [] } = await msk.listClusters({ ClusterNameFilter: 'a' })
    expect(ClusterInfoList.map(each => each.ClusterName)).toEqual(['a1', 'a2'])
    const elsewhere = clientsOf(server.endpoint, { region: 'us-east-1' }).msk
    expect((await elsewhere.listClusters({})).ClusterInfoList).toEqual([])
    const seen: string[] = []
    for await (const page of paginateListClustersV2({ client: msk, pageSize: 1 }, {})) {
      seen.push(...page.ClusterInfoList!.map(each => each.ClusterArn!))
      if (seen.length === 1) await deleted(msk, seen[0]!)
    }
    expect(seen).toEqual(arns)
    await expect(created({ ClusterName: 'b' })).rejects.toMatchObject(
      rejection('Conflict', 'exists'),
    )
    await expect(msk.listClusters({ NextToken: 'x' })).rejects.toMatchObject({
      InvalidParameter: 'nextToken',
    })
    await expect(msk.listClusters({ MaxResults: 101 })).rejects.toThrow('between 1 and 100')
  })

  test('tags are added, replaced and removed, up to 50', async () => {
    const ResourceArn = await created({ Tags: { a: '1', 'b c': '2', d: '3' } })
    await msk.tagResource({ ResourceArn, Tags: { a: '4', e: '' } })
    await msk.untagResource({ ResourceArn, TagKeys: ['b c', 'd'] })
    const Tags = Object.fromEntries(Array.from({ length: 49 }, (_, i) => [`t${i}`, '']))
    await expect(msk.tagResource({ ResourceArn, Tags })).rejects.toThrow('at most 50')
    expect((await msk.listTagsForResource({ ResourceArn })).Tags).toEqual({ a: '4', e: '' })
  })

  test('a cluster that cannot be created is FAILED with the reason, and can be deleted', async () => {
    fake.duringApply = () => Promise.reject(new Error('port 1 is in use'))
    const { ClusterArn = '' } = await msk.createCluster(smallest)
    expect(await leaves(msk, ClusterArn, 'CREATING')).toMatchObject({
      State: 'FAILED',
      StateInfo: { Message: 'port 1 is in use' },
    })
    await expect(msk.deleteCluster({ ClusterArn, CurrentVersion: 'old' })).rejects.toThrow(
      'currentVersion',
    )
    await deleted(msk, ClusterArn)
    expect(fake.cluster(ClusterArn).spec).toBeUndefined()
  })

  test('a cluster whose supervisor died is HEALING until it runs again', async () => {
    const arn = await created()
    const release = hold(fake.cluster(arn))
    fake.cluster(arn).state = 'STOPPED'
    expect(await leaves(msk, arn, 'ACTIVE')).toMatchObject({ State: 'HEALING' })
    release()
    expect(await leaves(msk, arn, 'HEALING')).toMatchObject({ State: 'ACTIVE' })
  })
})

describe('configurations', () => {
  const properties = (text: string) => ({ ServerProperties: new TextEncoder().encode(text) })

  test('a cluster uses the given revision, and a configuration in use cannot be deleted', async () => {
    const first = properties(
      '\uFEFF# a comment\r\nnum.partitions = 3 \r\nzookeeper.session.timeout.ms=18000',
    )
    const { Arn } = await msk.createConfiguration({ Name: 'tuned', ...first })
    const ClusterArn = await created({ ConfigurationInfo: { Arn, Revision: 1 } })
    const second = properties(
      'auto.create.topics.enable=true\nlog.message.timestamp.difference.max.ms=5',
    )
    const { LatestRevision } = await msk.updateConfiguration({
      Arn,
      Description: 'second',
      ...second,
    })
    expect(LatestRevision).toMatchObject({ Revision: 2, Description: 'second' })
    expect(await msk.describeConfiguration({ Arn })).toMatchObject({
      Name: 'tuned',
      LatestRevision,
    })
    expect((await msk.listConfigurations({})).Configurations).toMatchObject([{ Arn }])
    expect((await msk.listConfigurationRevisions({ Arn })).Revisions).toHaveLength(2)
    const { ServerProperties } = await msk.describeConfigurationRevision({ Arn, Revision: 1 })
    expect([...ServerProperties!]).toEqual([...first.ServerProperties])
    const config = () => fake.cluster(ClusterArn).spec?.config
    expect(config()).toMatchObject({ 'num.partitions': '3' })
    const ConfigurationInfo = { Arn, Revision: 2 }
    await completed(
      msk,
      await msk.updateClusterConfiguration({
        ...(await current(msk, ClusterArn)),
        ConfigurationInfo,
      }),
    )
    expect(config()).toMatchObject({
      'auto.create.topics.enable': 'true',
      'log.message.timestamp.after.max.ms': '5',
    })
    expect(config()).not.toHaveProperty(['num.partitions'])
    await expect(msk.deleteConfiguration({ Arn })).rejects.toThrow('in use by cluster orders')
    await deleted(msk, ClusterArn)
    await msk.deleteConfiguration({ Arn })
    await expect(msk.describeConfiguration({ Arn })).rejects.toMatchObject(
      rejection('BadRequest', 'Configuration ARN does not exist'),
    )
  })

  test.each([
    ['num.partition=3', "did you mean 'num.partitions'?"],
    ['num.partitions=many', 'not many'],
    ['listeners=PLAINTEXT://0.0.0.0:9092', "'listeners' is managed by the service"],
    ['sasl.iam.allow.any.key=true', 'is managed by the service'],
    ['log.dir.max.bytes=1', 'is managed by the service'],
  ])('the property %s is rejected', async (line, message) => {
    await expect(
      msk.createConfiguration({ Name: 'bad', ...properties(line) }),
    ).rejects.toMatchObject({
      ...rejection('BadRequest', message),
      InvalidParameter: 'serverProperties',
    })
    expect((await msk.listConfigurations({})).Configurations).toEqual([])
  })
})

test('SCRAM secrets become users, track changes to the secrets file, and are never stored', async () => {
  const ClusterArn = await created(withScram)
  const users = () => fake.cluster(ClusterArn).spec?.users
  const [alice, unknown] = [secretArn('AmazonMSK_alice-Ab12Cd'), secretArn('AmazonMSK_bob')]
  const SecretArnList = [alice, unknown, secretArn('AmazonMSK_alice')]
  const { UnprocessedScramSecrets } = await msk.batchAssociateScramSecret({
    ClusterArn,
    SecretArnList,
  })
  expect(UnprocessedScramSecrets).toMatchObject([
    { SecretArn: unknown, ErrorMessage: expect.stringContaining('no such secret') },
    { ErrorMessage: expect.stringContaining('same username') },
  ])
  expect(users()).toEqual([{ name: 'alice', password: 'first-password' }])
  expect((await msk.listScramSecrets({ ClusterArn })).SecretArnList).toEqual([alice])
  expect(readFileSync(join(home, 'msk.json'), 'utf8')).not.toContain('first-password')
  writeFileSync(secretsFile, '{"AmazonMSK_alice": {"username": "alice", "password": "rotated"}}')
  await expect.poll(users).toEqual([{ name: 'alice', password: 'rotated' }])
  await msk.batchDisassociateScramSecret({ ClusterArn, SecretArnList: [alice] })
  expect(users()).toEqual([])
})

test('Application Auto Scaling sets up storage auto-expansion, whose results are reported', async () => {
  const ResourceId = await created(group({ StorageInfo: { EbsStorageInfo: { VolumeSize: 10 } } }))
  const cluster = fake.cluster(ResourceId)
  const scope = {
    ServiceNamespace: 'kafka',
    ScalableDimension: 'kafka:broker-storage:VolumeSize',
    ResourceId,
  } as const
  const TargetTrackingScalingPolicyConfiguration = {
    TargetValue: 60,
    DisableScaleIn: true,
    PredefinedMetricSpecification: { PredefinedMetricType: 'KafkaBrokerStorageUtilization' },
  } as const
  const policy = {
    ...scope,
    PolicyName: 'grow',
    PolicyType: 'TargetTrackingScaling',
    TargetTrackingScalingPolicyConfiguration,
  } as const
  await expect(scaling.putScalingPolicy(policy)).rejects.toMatchObject(
    rejection('ObjectNotFound', 'no scalable target'),
  )
  const target = { ...scope, MinCapacity: 1, MaxCapacity: 30 }
  await expect(
    scaling.registerScalableTarget({ ...target, ServiceNamespace: 'ecs' }),
  ).rejects.toMatchObject(rejection('Validation', 'does not support other services'))
  const { ScalableTargetARN: ResourceARN } = await scaling.registerScalableTarget({
    ...target,
    Tags: { a: '1' },
  })
  await scaling.tagResource({ ResourceARN, Tags: { b: '2' } })
  await scaling.untagResource({ ResourceARN, TagKeys: ['a'] })
  expect((await scaling.listTagsForResource({ ResourceARN })).Tags).toEqual({ b: '2' })
  await scaling.putScalingPolicy(policy)
  const { ScalableTargets } = await scaling.describeScalableTargets({ ServiceNamespace: 'kafka' })
  expect(ScalableTargets).toMatchObject([target])
  expect((await scaling.describeScalingPolicies(scope)).ScalingPolicies).toMatchObject([policy])
  const autoExpand = () => cluster.spec?.storage.autoExpand
  await expect.poll(autoExpand).toMatchObject({ targetUtilization: 60, maximum: '30GiB' })

  cluster.expandedBytes = 20 * 2 ** 30
  await expect.poll(() => cluster.spec?.storage.size).toBe('20GiB')
  expect((await described(msk, ResourceId)).BrokerNodeGroupInfo?.StorageInfo).toEqual({
    EbsStorageInfo: { VolumeSize: 20 },
  })
  expect((await scaling.describeScalingActivities(scope)).ScalingActivities).toMatchObject([
    { StatusCode: 'Successful', Description: 'Setting broker storage to 20 GiB.' },
  ])
  await scaling.deleteScalingPolicy({ ...scope, PolicyName: 'grow' })
  await expect.poll(autoExpand).toBeUndefined()
  await scaling.deregisterScalableTarget(scope)
  expect(
    (await scaling.describeScalableTargets({ ServiceNamespace: 'kafka' })).ScalableTargets,
  ).toEqual([])
})
