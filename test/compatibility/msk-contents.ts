// The `msk.json` of a recorded release (0.2.0 and later), written and read through AWS's SDK. The
// clusters have no brokers: a provisioned home is recorded separately.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { guardAws } from '../integration/aws/guard.ts'
import { freePorts } from '../integration/free-ports.ts'
import { FakeProvisioner } from '../integration/msk/fake-provisioner.ts'
import { clientsOf, completed, current, leaves, smallest } from '../integration/msk/sdk.ts'

type Clients = ReturnType<typeof clientsOf>

/** Runs `use` against an MSK server on `home`. */
export async function withMsk<T>(home: string, use: (clients: Clients) => Promise<T>): Promise<T> {
  await using aws = await guardAws()
  mkdirSync(home, { recursive: true })
  const secretsFile = join(aws.directory, 'secrets.yaml')
  writeFileSync(secretsFile, 'AmazonMSK_alice: { username: alice, password: a secret of alice }')
  const brokerPort = await freePorts(200)
  await using server = await new FakeProvisioner().serve({ home, secretsFile, brokerPort })
  return await use(clientsOf(server.endpoint))
}

const scalable = {
  ServiceNamespace: 'kafka',
  ScalableDimension: 'kafka:broker-storage:VolumeSize',
} as const

export async function fillMsk({ msk, scaling }: Clients): Promise<void> {
  const properties = (text: string) => ({ ServerProperties: new TextEncoder().encode(text) })
  const { Arn } = await msk.createConfiguration({
    Name: 'tuned',
    ...properties('num.partitions=2'),
  })
  await msk.updateConfiguration({ Arn, ...properties('num.partitions=3') })
  const { ClusterArn = '' } = await msk.createCluster({
    ...smallest,
    ConfigurationInfo: { Arn, Revision: 2 },
    ClientAuthentication: { Sasl: { Scram: { Enabled: true }, Iam: { Enabled: true } } },
    Tags: { team: 'shop' },
  })
  await leaves(msk, ClusterArn, 'CREATING')
  const secret = 'arn:aws:secretsmanager:eu-central-1:123456789012:secret:AmazonMSK_alice'
  await msk.batchAssociateScramSecret({ ClusterArn, SecretArnList: [secret] })
  const count = { ...(await current(msk, ClusterArn)), TargetNumberOfBrokerNodes: 4 }
  await completed(msk, await msk.updateBrokerCount(count))
  const tiered = { ...(await current(msk, ClusterArn)), StorageMode: 'TIERED' } as const
  await completed(msk, await msk.updateStorage(tiered))
  const target = { ...scalable, ResourceId: ClusterArn }
  await scaling.registerScalableTarget({ ...target, MinCapacity: 1, MaxCapacity: 2_000 })
  await scaling.putScalingPolicy({
    ...target,
    PolicyName: 'grow',
    PolicyType: 'TargetTrackingScaling',
    TargetTrackingScalingPolicyConfiguration: {
      TargetValue: 60,
      DisableScaleIn: true,
      PredefinedMetricSpecification: { PredefinedMetricType: 'KafkaBrokerStorageUtilization' },
    },
  })
  // From 0.8.0 on, for version 3 of the file.
  const express = await msk.createCluster({
    ...{ ...smallest, ClusterName: 'with-express', NumberOfBrokerNodes: 3 },
    BrokerNodeGroupInfo: { InstanceType: 'express.m7g.large', ClientSubnets: ['a', 'b', 'c'] },
  })
  await leaves(msk, express.ClusterArn ?? '', 'CREATING')
}

/** Everything that the API describes, as plain JSON. */
export async function mskContents({ msk, scaling }: Clients): Promise<unknown> {
  const { ClusterInfoList: clusters = [] } = await msk.listClusters({})
  const { Configurations: configurations = [] } = await msk.listConfigurations({})
  const [ClusterArn, Arn] = [clusters[0]?.ClusterArn, configurations[0]?.Arn]
  const { ServerProperties } = await msk.describeConfigurationRevision({ Arn, Revision: 1 })
  const contents = {
    clusters,
    configurations,
    firstRevision: new TextDecoder().decode(ServerProperties),
    operations: (await msk.listClusterOperations({ ClusterArn })).ClusterOperationInfoList,
    secrets: (await msk.listScramSecrets({ ClusterArn })).SecretArnList,
    targets: (await scaling.describeScalableTargets(scalable)).ScalableTargets,
    policies: (await scaling.describeScalingPolicies(scalable)).ScalingPolicies,
  }
  return JSON.parse(JSON.stringify(contents))
}
