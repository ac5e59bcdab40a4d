// The MSK server on a provisioner without brokers: access control, limits and its home directory.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { autoScalingHandlers } from '../../../packages/msk/src/api/auto-scaling.ts'
import { routes } from '../../../packages/msk/src/api/index.ts'
import { credentials } from '../aws/guard.ts'
import { hold } from './fake-provisioner.ts'
import { fakeServer } from './fake-server.ts'
import { clientsOf, completed, current, deleted, described, rejection, smallest } from './sdk.ts'

const api = await fakeServer()
const { aws, fake, options, created, restart } = api
const stateFile = join(options.home, 'msk.json')

function send(headers: Record<string, string>, method = 'GET', body = '') {
  return new Promise<number | undefined>((resolve, reject) => {
    const url = `${api.server.endpoint}/v1/clusters`
    request(url, { method, headers, agent: false }, response =>
      resolve(response.resume().statusCode),
    )
      .on('error', reject)
      .end(body)
  })
}

test('without keys it accepts local programs, but not browsers or non-loopback addresses', async () => {
  expect(await send({ host: 'localhost:1' })).toBe(200)
  expect(await send({ origin: 'http://localhost:3000' })).toBe(403)
  expect(await send({ 'sec-fetch-site': 'cross-site' })).toBe(403)
  expect(await send({ host: '127.0.0.1.example.org' })).toBe(403)
  await expect(fake.serve({ host: '0.0.0.0' })).rejects.toThrow('must be a loopback address')
})

test('bodies that are too large or not JSON objects are rejected', async () => {
  const valid = JSON.stringify({
    clusterName: 'padded',
    kafkaVersion: '3.8.x',
    numberOfBrokerNodes: 2,
    brokerNodeGroupInfo: { instanceType: 'kafka.t3.small', clientSubnets: ['a', 'b'] },
  })
  for (const body of ['{', '[]', 'null', valid.padEnd(256 * 1024 + 1)]) {
    expect(await send({ 'transfer-encoding': 'chunked' }, 'POST', body)).toBe(400)
  }
  expect(await send({}, 'POST', valid.padEnd(256 * 1024))).toBe(200)
  const unsigned = clientsOf(api.server.endpoint, { region: 'us-east-1' }).msk
  await deleted(unsigned, (await unsigned.listClusters({})).ClusterInfoList![0]!.ClusterArn!)
})

test('with keys it verifies the signature of each request, for both services', async () => {
  const ClusterArn = await created()
  await restart({ keysFile: aws.keysFile })
  const good = clientsOf(api.server.endpoint)
  await good.msk.untagResource({ ResourceArn: ClusterArn, TagKeys: ['a b', 'ü/+'] })
  await good.scaling.describeScalableTargets({ ServiceNamespace: 'kafka' })
  const bad = clientsOf(api.server.endpoint, {
    credentials: { ...credentials, secretAccessKey: 'wrong' },
  })
  const forbidden = rejection('Forbidden', 'signature does not match')
  await expect(bad.msk.deleteCluster({ ClusterArn })).rejects.toMatchObject(forbidden)
  await expect(
    bad.scaling.describeScalableTargets({ ServiceNamespace: 'kafka' }),
  ).rejects.toMatchObject(forbidden)
  expect(await send({})).toBe(401)
  expect(await described(good.msk, ClusterArn)).toMatchObject({ State: 'ACTIVE' })
  await restart()
})

test('only one server can use a home directory, and a temporary one is removed on close', async () => {
  await expect(fake.serve(options)).rejects.toThrow('is in use by another MSK server')
  const other = await fake.serve({})
  expect(existsSync(other.caFile)).toBe(true)
  await other.close()
  expect(existsSync(other.caFile)).toBe(false)
})

test('after a kill, the next server finishes the pending operations in the state file', async () => {
  const [updating, deleting] = [await created(), await created({ ClusterName: 'other' })]
  const releases = [hold(fake.cluster(updating)), hold(fake.cluster(deleting))]
  const started = await api.msk.updateBrokerCount({
    ...(await current(api.msk, updating)),
    TargetNumberOfBrokerNodes: 4,
  })
  await api.msk.rebootBroker({ ClusterArn: deleting, BrokerIds: ['1'] })
  await api.msk.deleteCluster({ ClusterArn: deleting })
  const [atKill, ca] = [readFileSync(stateFile), readFileSync(api.server.caFile, 'utf8')]
  for (const release of releases) release()
  await restart({}, () => writeFileSync(stateFile, atKill))
  await completed(api.msk, started)
  const listed = async () => (await api.msk.listClusters({})).ClusterInfoList
  await expect
    .poll(listed)
    .toMatchObject([{ ClusterArn: updating, NumberOfBrokerNodes: 4, State: 'ACTIVE' }])
  expect(readFileSync(api.server.caFile, 'utf8')).toBe(ca)
})

test('a state file that is corrupt or from a newer version is reported and left unchanged', async () => {
  await restart({}, async () => {
    const good = readFileSync(stateFile, 'utf8')
    for (const [text, message] of [
      [good.slice(0, 20), 'is not valid JSON'],
      [good.replace('"formatVersion": 1', '"formatVersion": 99'), 'has format version 99'],
      [good.replace('"clusters": []', '"clusters": [{}]'), "is corrupt at 'clusters.0.arn'"],
    ] as const) {
      writeFileSync(stateFile, text)
      await expect(fake.serve(options)).rejects.toThrow(message)
      expect(readFileSync(stateFile, 'utf8')).toBe(text)
    }
    writeFileSync(stateFile, good)
  })
})

test('a state file of format 1 loads completely, and its unfinished operation completes', async () => {
  // The first server version with this format wrote this fixture. Never edit it; add a new file for
  // a new format.
  const stored = JSON.parse(readFileSync(new URL('msk-format-1.json', import.meta.url), 'utf8'))
  const [cluster] = stored.clusters
  // The stored ports may belong to a parallel test.
  cluster.firstPort = options.brokerPort
  await restart({}, () => writeFileSync(stateFile, JSON.stringify(stored)))
  const ClusterArn: string = cluster.arn
  await completed(api.msk, { ClusterOperationArn: cluster.operations[1].arn })
  expect(await described(api.msk, ClusterArn)).toMatchObject({
    ClusterName: 'orders',
    State: 'ACTIVE',
    NumberOfBrokerNodes: 4,
    Tags: { team: 'shop' },
  })
  expect(fake.cluster(ClusterArn).spec).toMatchObject({
    brokersPerZone: 2,
    storage: { size: '1000GiB', autoExpand: { targetUtilization: 60, maximum: '2000GiB' } },
    config: { 'num.partitions': '3' },
    users: [{ name: 'alice' }],
  })
  const { ClusterOperationInfoList } = await api.msk.listClusterOperations({ ClusterArn })
  expect(ClusterOperationInfoList).toMatchObject([
    { OperationType: 'INCREASE_BROKER_COUNT' },
    { OperationType: 'CREATE' },
  ])
  expect((await api.msk.listConfigurations({})).Configurations).toMatchObject([{ Name: 'tuned' }])
})

test('docs/reference/msk.md correctly lists each SDK operation as supported or unsupported', async () => {
  const page = readFileSync(new URL('../../../docs/reference/msk.md', import.meta.url), 'utf8')
  const rows = [...page.matchAll(/^\| (.+?) \| (.*) \| (.*) \|$/gm)]
  const listed = (service: string, column: number) =>
    rows
      .filter(([, area]) => area?.startsWith('Auto Scaling') === (service === 'scaling'))
      .flatMap(row =>
        [...row[column]!.matchAll(/`((?:[A-Z][a-z]+){2,}(?:V2)?)`/g)].map(([, name]) => name!),
      )
      .sort()
  for (const [service, client, handlers] of [
    ['msk', api.msk, routes],
    ['scaling', api.scaling, autoScalingHandlers],
  ] as const) {
    const methods = Object.keys(Object.getPrototypeOf(client)).filter(
      name => !/^(paginate|waitUntil)/.test(name),
    )
    const all = methods.map(name => name[0]!.toUpperCase() + name.slice(1)).sort()
    expect(listed(service, 2)).toEqual(Object.keys(handlers).sort())
    expect([...listed(service, 2), ...listed(service, 3)].sort()).toEqual(all)
    // The SDK requires a value for every parameter in the URL path.
    const labels = [
      'Arn',
      'ClusterArn',
      'AssessmentArn',
      'ChannelArn',
      'ReplicatorArn',
      'TopicReassignmentOperationArn',
    ]
    const input = Object.fromEntries(labels.map(name => [name, 'x']))
    for (const name of listed(service, 3)) {
      const call = Reflect.get(client, name[0]!.toLowerCase() + name.slice(1)).call(client, input)
      await expect(call, name).rejects.toMatchObject({
        $metadata: { httpStatusCode: 400 },
        message: expect.stringContaining('Klamm does not support the operation'),
      })
    }
  }
})

test('the number of clusters is limited', async () => {
  await created()
  const one = readFileSync(stateFile, 'utf8')
  const state = JSON.parse(one)
  const [cluster] = state.clusters
  state.clusters = Array.from({ length: 20 }, (_, i) => ({ ...cluster, arn: cluster.arn + i }))
  await restart({}, () => writeFileSync(stateFile, JSON.stringify(state)))
  await expect(api.msk.createCluster({ ...smallest, ClusterName: 'more' })).rejects.toMatchObject(
    rejection('BadRequest', 'at most 20 clusters'),
  )
  await restart({}, () => writeFileSync(stateFile, one))
})
