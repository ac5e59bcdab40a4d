// The update operations of the MSK API, on a provisioner without brokers.

import { describe, expect, test } from 'vitest'
import { hold } from './fake-provisioner.ts'
import { fakeServer } from './fake-server.ts'
import { completed, current, described, ended, leaves, rejection } from './sdk.ts'

const { fake, msk, created } = await fakeServer()
const withScram = { ClientAuthentication: { Sasl: { Scram: { Enabled: true } } } }

describe('updates', () => {
  test('settings, version and state change together when the operation completes', async () => {
    const arn = await created()
    const before = await current(msk, arn)
    const release = hold(fake.cluster(arn))
    const started = await msk.updateBrokerCount({ ...before, TargetNumberOfBrokerNodes: 4 })
    expect(await described(msk, arn)).toMatchObject({
      ...before,
      State: 'UPDATING',
      NumberOfBrokerNodes: 2,
      ActiveOperationArn: started.ClusterOperationArn,
    })
    const second = () => msk.updateBrokerType({ ...before, TargetInstanceType: 'kafka.m5.large' })
    await expect(second()).rejects.toMatchObject(rejection('BadRequest', 'is UPDATING'))
    release()
    const changes = {
      SourceClusterInfo: { NumberOfBrokerNodes: 2 },
      TargetClusterInfo: { NumberOfBrokerNodes: 4 },
    }
    expect(await completed(msk, started)).toMatchObject({
      ...changes,
      OperationType: 'INCREASE_BROKER_COUNT',
    })
    expect(await described(msk, arn)).toMatchObject({ State: 'ACTIVE', NumberOfBrokerNodes: 4 })
    await expect(second()).rejects.toMatchObject({ InvalidParameter: 'currentVersion' })
    const { ClusterOperationInfo } = await msk.describeClusterOperationV2({
      ClusterOperationArn: started.ClusterOperationArn,
    })
    expect(ClusterOperationInfo?.Provisioned).toEqual(changes)
    const { ClusterOperationInfoList = [] } = await msk.listClusterOperationsV2({ ClusterArn: arn })
    expect(ClusterOperationInfoList.map(each => each.OperationState)).toEqual([
      'UPDATE_COMPLETE',
      'CREATE_COMPLETE',
    ])
  })

  test('each kind of update reaches the provisioner', async () => {
    const arn = await created()
    const cluster = fake.cluster(arn)
    const now = () => current(msk, arn)
    await completed(
      msk,
      await msk.updateBrokerType({ ...(await now()), TargetInstanceType: 'kafka.m7g.2xlarge' }),
    )
    const TargetBrokerEBSVolumeInfo = [{ KafkaBrokerNodeId: 'All', VolumeSizeGB: 1_100 }]
    await completed(
      msk,
      await msk.updateBrokerStorage({ ...(await now()), TargetBrokerEBSVolumeInfo }),
    )
    await completed(msk, await msk.updateStorage({ ...(await now()), VolumeSizeGB: 1_200 }))
    await expect(msk.updateStorage({ ...(await now()), VolumeSizeGB: 5 })).rejects.toThrow(
      '1200 GiB, got 5',
    )
    const OpenMonitoring = { Prometheus: { NodeExporter: { EnabledInBroker: true } } }
    await completed(msk, await msk.updateMonitoring({ ...(await now()), OpenMonitoring }))
    await completed(msk, await msk.updateSecurity({ ...(await now()), ...withScram }))
    const ConnectivityInfo = {
      VpcConnectivity: { ClientAuthentication: { Tls: { Enabled: false } } },
    }
    await completed(msk, await msk.updateConnectivity({ ...(await now()), ConnectivityInfo }))
    expect(cluster.spec).toMatchObject({
      brokerType: 'large',
      storage: { size: '1200GiB' },
      monitoring: { enabled: true },
      access: { listeners: [{ protocol: 'SSL' }, { name: 'SCRAM' }] },
    })
    const release = hold(cluster)
    const reboot = await msk.rebootBroker({ ClusterArn: arn, BrokerIds: ['2'] })
    expect(await described(msk, arn)).toMatchObject({ State: 'REBOOTING_BROKER' })
    release()
    await completed(msk, reboot)
    expect(cluster.restarted).toEqual([2])
    await expect(msk.rebootBroker({ ClusterArn: arn, BrokerIds: ['3'] })).rejects.toThrow(
      'one of 1, 2',
    )
    expect(
      (await msk.listClusterOperations({ ClusterArn: arn })).ClusterOperationInfoList,
    ).toHaveLength(8)
  })

  test('the Kafka version can be raised to a compatible one', async () => {
    const ClusterArn = await created()
    expect((await msk.listKafkaVersions({})).KafkaVersions).toContainEqual({
      Version: '3.8.x',
      Status: 'ACTIVE',
    })
    expect((await msk.getCompatibleKafkaVersions({ ClusterArn })).CompatibleKafkaVersions).toEqual([
      { SourceVersion: '3.8.x', TargetVersions: ['3.9.x'] },
    ])
    const upgrade = async (TargetKafkaVersion: string) =>
      msk.updateClusterKafkaVersion({ ...(await current(msk, ClusterArn)), TargetKafkaVersion })
    await expect(upgrade('3.6.0')).rejects.toThrow('must be a valid upgrade from 3.8.x (3.9.x)')
    await completed(msk, await upgrade('3.9.x'))
    expect((await described(msk, ClusterArn)).CurrentBrokerSoftwareInfo?.KafkaVersion).toBe('3.9.x')
  })

  test('an update is retried, and is rolled back if it keeps failing', async () => {
    const arn = await created()
    const cluster = fake.cluster(arn)
    let failures = 1
    cluster.duringApply = ({ brokersPerZone }) => {
      if (failures-- > 0 || brokersPerZone === 3) throw new Error('a broker did not start')
    }
    const scale = async (TargetNumberOfBrokerNodes: number) =>
      msk.updateBrokerCount({ ...(await current(msk, arn)), TargetNumberOfBrokerNodes })
    await completed(msk, await scale(4))
    expect(await ended(msk, await scale(6))).toMatchObject({
      OperationState: 'UPDATE_FAILED',
      ErrorInfo: { ErrorString: 'a broker did not start' },
    })
    expect(await leaves(msk, arn, 'HEALING')).toMatchObject({
      State: 'ACTIVE',
      NumberOfBrokerNodes: 4,
    })
    expect(cluster.spec?.brokersPerZone).toBe(2)
  })

  test('the ids of brokers that failed to start count towards the limit', async () => {
    const arn = await created()
    const cluster = fake.cluster(arn)
    const { spec } = cluster
    cluster.duringApply = ({ brokersPerZone }) => {
      if (brokersPerZone !== 3) return
      Object.assign(cluster, { spec, spentIds: cluster.spentIds + 22 })
      throw new Error('a broker did not start')
    }
    const scale = async (TargetNumberOfBrokerNodes: number) =>
      msk.updateBrokerCount({ ...(await current(msk, arn)), TargetNumberOfBrokerNodes })
    const shortage = 'the cluster needs 4 more broker ids, but has 3 left'
    const { ErrorInfo } = await ended(msk, await scale(6))
    expect(ErrorInfo?.ErrorString).toContain(`a broker did not start; cannot retry: ${shortage}`)
    await leaves(msk, arn, 'HEALING')
    await expect(scale(6)).rejects.toMatchObject(rejection('BadRequest', shortage))
    await completed(msk, await scale(4))
  })

  test('a scale-in is rejected if too few broker ids are left to roll it back', async () => {
    const arn = await created()
    const cluster = fake.cluster(arn)
    const scale = async (TargetNumberOfBrokerNodes: number) =>
      msk.updateBrokerCount({ ...(await current(msk, arn)), TargetNumberOfBrokerNodes })
    let failures = 1
    cluster.duringApply = () => {
      cluster.spentIds = 40
      if (failures-- > 0) throw new Error('a broker did not start')
    }
    await completed(msk, await scale(6))
    const problem =
      'if the scale-in failed, it would be impossible to undo, because the cluster needs 4 more ' +
      'broker ids, but has 3 left'
    await expect(scale(2)).rejects.toMatchObject(rejection('BadRequest', problem))
    await completed(msk, await scale(4))
  })

  test('volumes keep their new size after a failed update, because they cannot shrink', async () => {
    const arn = await created()
    let failures = 3
    fake.cluster(arn).duringApply = () => (failures-- > 0 ? Promise.reject(new Error('no')) : 0)
    const started = await msk.updateStorage({ ...(await current(msk, arn)), VolumeSizeGB: 2_000 })
    expect(await ended(msk, started)).toMatchObject({ OperationState: 'UPDATE_FAILED' })
    const { State, BrokerNodeGroupInfo } = await leaves(msk, arn, 'HEALING')
    expect([State, BrokerNodeGroupInfo?.StorageInfo?.EbsStorageInfo?.VolumeSize]).toEqual([
      'ACTIVE',
      2_000,
    ])
  })
})
