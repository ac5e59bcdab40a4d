// The server options `admins`, `storeUnsupported` and `strict`, and requests for other AWS
// services, on a provisioner without brokers.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { CreateClusterRequest } from '@aws-sdk/client-kafka'
import { beforeAll, describe, expect, test } from 'vitest'
import { guestCredentials } from '../aws/guard.ts'
import { fakeServer } from './fake-server.ts'
import { clientsOf, completed, current, deleted, described, rejection, smallest } from './sdk.ts'

const api = await fakeServer()
const { fake, created, restart } = api
const withIam = { ClientAuthentication: { Sasl: { Iam: { Enabled: true } } } }
const refused = (call: Promise<unknown>, message: string) =>
  expect(call).rejects.toMatchObject(rejection('BadRequest', message))

const warnings: string[] = []
const warn = (message: string, fields: object) => warnings.push(message + JSON.stringify(fields))
const logging = {
  logLevel: 'warn',
  logger: { messageFirst: true, debug: warn, info: warn, warn, error: warn },
}

test('admins are the super users of a cluster, and their absence is reported', async () => {
  await restart(logging)
  const ServerProperties = Buffer.from('allow.everyone.if.no.acl.found=false')
  const { Arn } = await api.msk.createConfiguration({ Name: 'closed', ServerProperties })
  const arn = await created({ ...withIam, ConfigurationInfo: { Arn, Revision: 1 } })
  expect(warnings.splice(0)).toEqual([expect.stringContaining('--admin')])
  const admins = ['User:admin', guestCredentials.accessKeyId, 'alice', 'admni']
  await restart({ ...logging, keysFile: api.aws.keysFile, admins })
  expect(warnings.splice(0)).toEqual([expect.stringContaining('admni')])
  const superUsers = fake.cluster(arn).spec?.config?.['super.users']
  expect(superUsers).toBe('User:admin;User:guest;User:alice;User:admni')
})

test('unsupported settings are stored on request, in a format that only they need', async () => {
  const format = () =>
    JSON.parse(readFileSync(join(api.options.home, 'msk.json'), 'utf8')).formatVersion
  const EncryptionInfo = { EncryptionAtRest: { DataVolumeKMSKeyId: 'key' } }
  const LoggingInfo = { BrokerLogs: { S3: { Enabled: true, Bucket: 'logs' } } }
  await restart({ ...logging, storeUnsupported: true })
  const arn = await created({ KafkaVersion: '2.7.1', EncryptionInfo, LoggingInfo })
  expect(warnings.splice(0).join()).toMatch(/2\.7\.1.*encryption at rest.*logs in S3/)
  const upgrade = async (TargetKafkaVersion: string) =>
    api.msk.updateClusterKafkaVersion({ ...(await current(api.msk, arn)), TargetKafkaVersion })
  for (const version of ['2.6.3', '4.2.x.kraft', 'latest']) {
    await refused(upgrade(version), 'must be a valid upgrade')
  }
  await completed(api.msk, await upgrade('2.8.2.tiered'))
  await refused(api.msk.createCluster({ ...smallest, KafkaVersion: '4.2' }), 'kafkaVersion')

  await restart()
  expect([format(), await described(api.msk, arn)]).toMatchObject([
    2,
    { EncryptionInfo, LoggingInfo },
  ])
  await refused(upgrade('2.9.0'), '--store-unsupported')
  await completed(api.msk, await upgrade('3.9.x'))
  const configuration = { Name: 'new', ServerProperties: Buffer.from('num.partitions=1') }
  await refused(
    api.msk.createConfiguration({ ...configuration, KafkaVersions: ['9.9.x.kraft'] }),
    '--store-unsupported',
  )
  await deleted(api.msk, arn)
  expect(format()).toBe(1)
})

test('Express brokers are stored, and have no storage settings', async () => {
  const group = { InstanceType: 'express.m7g.large', ClientSubnets: ['a', 'b', 'c'] }
  const request = {
    NumberOfBrokerNodes: 3,
    BrokerNodeGroupInfo: group,
    Rebalancing: { Status: 'ACTIVE' as const },
  }
  const sized = { ...group, StorageInfo: { EbsStorageInfo: { VolumeSize: 10 } } }
  await refused(created({ ...request, BrokerNodeGroupInfo: sized }), 'manages the storage')
  const arn = await created(request)
  await restart()
  const cluster = await described(api.msk, arn)
  expect(cluster).toMatchObject(request)
  expect(cluster).not.toHaveProperty('BrokerNodeGroupInfo.StorageInfo')
  const now = await current(api.msk, arn)
  await refused(api.msk.updateStorage({ ...now, VolumeSizeGB: 2_000 }), 'manages the storage')
  const resize = (TargetInstanceType: string) =>
    api.msk.updateBrokerType({ ...now, TargetInstanceType })
  await refused(resize('kafka.m5.large'), 'between standard and Express')
  await completed(api.msk, await resize('express.m7g.2xlarge'))
})

test('limitToVersion passes the version to the brokers, and follows an upgrade to 4.2', async () => {
  const arn = await created({ KafkaVersion: '3.8.x.kraft' })
  const limit = () => fake.cluster(arn).spec?.config?.['klamm.kafka.version']
  expect(limit()).toBeUndefined()
  await restart({ limitToVersion: true })
  expect(limit()).toBe('3.8.x.kraft')
  const upgrade = { ...(await current(api.msk, arn)), TargetKafkaVersion: '4.2.x.kraft' }
  await completed(api.msk, await api.msk.updateClusterKafkaVersion(upgrade))
  expect(limit()).toBe('4.2.x.kraft')
})

test.for([
  ['logs', 'application/x-amz-json-1.1', /^{"__type".*logs \(CloudWatch Logs\)/],
  ['sts', 'application/x-www-form-urlencoded', /^<ErrorResponse>.*service sts/],
  ['ec2', 'application/x-www-form-urlencoded', /^<Response><Errors>.*service ec2/],
  ['s3', 'text/plain', /^<Error>.*service s3/],
] as const)('a request for %s gets a 400 that names the service', async ([service, type, body]) => {
  const credential = `Credential=local/20260102/eu-central-1/${service}/aws4_request`
  const signature = `SignedHeaders=host;x-amz-date, Signature=${'0'.repeat(64)}`
  const authorization = `AWS4-HMAC-SHA256 ${credential}, ${signature}`
  const headers = { authorization, 'x-amz-date': '20260102T030405Z', 'content-type': type }
  const response = await fetch(api.server.endpoint, { method: 'POST', headers })
  expect([response.status, await response.text()]).toEqual([400, expect.stringMatching(body)])
})

describe.for([true, false])('with strict: %s', strict => {
  beforeAll(() => restart({ strict }))

  /** Expects a strict server to refuse the update, and any other to complete it. */
  const mskRefuses = async (started: Promise<object>, message: string) =>
    strict ? await refused(started, message) : await completed(api.msk, await started)

  test('storage grows by 10 GiB or more, once in six hours', async () => {
    const arn = await created()
    const update = async (change: object) =>
      api.msk.updateStorage({ ...(await current(api.msk, arn)), ...change })
    await mskRefuses(update({ VolumeSizeGB: 1_001 }), 'increase it by at least 10 GiB')
    await mskRefuses(update({ ProvisionedThroughput: { Enabled: false } }), 'to the EBS volumes')
    await completed(api.msk, await update({ VolumeSizeGB: 1_010 }))
    await mskRefuses(update({ VolumeSizeGB: 2_000 }), 'once in six hours')
    const ProvisionedThroughput = { Enabled: true, VolumeThroughput: 250 }
    await mskRefuses(update({ ProvisionedThroughput }), 'needs at least kafka.m5.4xlarge')
  })

  test('a security update must change something, and a connectivity update one thing', async () => {
    const arn = await created(withIam)
    const update = async (change: object) =>
      api.msk.updateSecurity({ ...(await current(api.msk, arn)), ...change })
    const off = { ClientAuthentication: { Sasl: { Scram: { Enabled: false } }, Tls: {} } }
    for (const same of [{}, withIam, off]) await mskRefuses(update(same), 'to the security setting')
    const ClientAuthentication = { Sasl: { Scram: { Enabled: true } } }
    await completed(api.msk, await update({ ClientAuthentication }))
    const EncryptionInfo = { EncryptionInTransit: { ClientBroker: 'TLS_PLAINTEXT' } }
    await mskRefuses(update({ EncryptionInfo }), 'clientBroker must be TLS')
    const ConnectivityInfo = { PublicAccess: { Type: 'DISABLED' }, NetworkType: 'IPV4' } as const
    const both = api.msk.updateConnectivity({ ...(await current(api.msk, arn)), ConnectivityInfo })
    await mskRefuses(both, 'multiple connectivity settings')
  })

  test('SASL needs encryption between brokers', async () => {
    const request: Partial<CreateClusterRequest> = {
      ...withIam,
      EncryptionInfo: { EncryptionInTransit: { InCluster: false } },
    }
    if (strict) await refused(created(request), 'inCluster must be true')
    else await created(request)
  })

  test('requests, secrets and IAM logins must be for the region of the cluster', async () => {
    const Sasl = { Iam: { Enabled: true }, Scram: { Enabled: true } }
    const ClusterArn = await created({ ClientAuthentication: { Sasl } })
    const elsewhere = clientsOf(api.server.endpoint, { region: 'us-east-1' }).msk
    const found = await described(elsewhere, ClusterArn).catch(({ name }) => ({ State: name }))
    const SecretArnList = ['arn:aws:secretsmanager:us-east-1:123456789012:secret:AmazonMSK_alice']
    const associated = await api.msk.batchAssociateScramSecret({ ClusterArn, SecretArnList })
    expect([
      found.State,
      associated.UnprocessedScramSecrets?.length,
      fake.cluster(ClusterArn).spec?.config?.['sasl.iam.region'],
    ]).toEqual(strict ? ['NotFoundException', 1, 'eu-central-1'] : ['ACTIVE', 0, undefined])
  })
})
