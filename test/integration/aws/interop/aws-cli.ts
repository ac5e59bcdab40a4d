// The AWS CLI creates a cluster, scales it out, grows its storage, configures and deletes it.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Context,
  checkUpdated,
  iamClient,
  isInstalled,
  produce,
  runTool,
  type Scenario,
  waitFor,
} from './scenario.ts'

/** Runs a command, whose arguments have no spaces, and resolves with the output as text. */
type Aws = (command: string) => Promise<string>

/** Resolves with the scenario, or with a message that names a missing prerequisite. */
export async function awsCli(program: string): Promise<Scenario | string> {
  if (!isInstalled(program)) return `${program} is not installed`
  return async context => {
    const { endpoint, log } = context
    const common = ['--endpoint-url', endpoint, '--output', 'text']
    const aws: Aws = async command =>
      (await runTool(context, [program, ...command.split(/\s+/), ...common])).trim()
    log((await runTool(context, [program, '--version'])).trim())
    const group = 'InstanceType=kafka.t3.small,ClientSubnets=subnet-a,subnet-b'
    const arn = await aws(`kafka create-cluster --cluster-name orders --kafka-version 3.8.x
      --number-of-broker-nodes 2 --client-authentication Sasl={Iam={Enabled=true}}
      --broker-node-group-info ${group},StorageInfo={EbsStorageInfo={VolumeSize=10}}
      --tags team=shop --query ClusterArn`)
    await waitFor(context, arn, 'ACTIVE')
    const brokers = await aws(
      `kafka get-bootstrap-brokers --cluster-arn ${arn} --query BootstrapBrokerStringSaslIam`,
    )
    await produce(iamClient(context, brokers))
    log('created a cluster and produced to it')
    await update(context, aws, arn)
    await checkUpdated(iamClient(context, brokers))
    // A page size of 1 exercises pagination: each operation is on its own page.
    const types = '--page-size 1 --query ClusterOperationInfoList[].OperationType'
    const operations = await aws(`kafka list-cluster-operations --cluster-arn ${arn} ${types}`)
    assert.equal(operations.split('\n').length, 4)
    await setUpAutoScaling(aws, arn)
    const list = [program, 'kafka', 'list-clusters', ...common]
    const wrong = runTool(context, list, { env: { AWS_SECRET_ACCESS_KEY: 'wrong' } })
    await assert.rejects(wrong, /signature does not match/)
    await aws(`kafka delete-cluster --cluster-arn ${arn}`)
    await waitFor(context, arn, 'deleted')
    await assert.rejects(aws(`kafka describe-cluster-v2 --cluster-arn ${arn}`), /NotFoundException/)
    log('deleted the cluster')
  }
}

async function update(context: Context, aws: Aws, arn: string): Promise<void> {
  writeFileSync(join(context.aws.directory, 'server.properties'), 'num.partitions=5\n')
  const configuration = await aws(`kafka create-configuration --name orders
    --server-properties fileb://server.properties --query Arn`)
  for (const command of [
    'update-broker-count --target-number-of-broker-nodes 4',
    'update-broker-storage --target-broker-ebs-volume-info KafkaBrokerNodeId=All,VolumeSizeGB=20',
    `update-cluster-configuration --configuration-info Arn=${configuration},Revision=1`,
  ]) {
    const cluster = `--cluster-arn ${arn}`
    const version = await aws(
      `kafka describe-cluster ${cluster} --query ClusterInfo.CurrentVersion`,
    )
    const operation = await aws(
      `kafka ${command} ${cluster} --current-version ${version} --query ClusterOperationArn`,
    )
    await waitFor(context, arn, 'ACTIVE')
    const state = await aws(`kafka describe-cluster-operation --cluster-operation-arn ${operation}
      --query ClusterOperationInfo.OperationState`)
    assert.equal(state, 'UPDATE_COMPLETE')
    context.log(`${command.split(' ')[0]}: ${state}`)
  }
}

async function setUpAutoScaling(aws: Aws, arn: string): Promise<void> {
  const target = `--service-namespace kafka --resource-id ${arn}
    --scalable-dimension kafka:broker-storage:VolumeSize`
  await aws(`application-autoscaling register-scalable-target ${target}
    --min-capacity 1 --max-capacity 100`)
  const metric = 'PredefinedMetricType=KafkaBrokerStorageUtilization'
  await aws(`application-autoscaling put-scaling-policy ${target} --policy-name storage
    --policy-type TargetTrackingScaling --target-tracking-scaling-policy-configuration
    TargetValue=60,PredefinedMetricSpecification={${metric}}`)
  const names = await aws(`application-autoscaling describe-scaling-policies ${target}
    --query ScalingPolicies[].PolicyName`)
  assert.equal(names, 'storage')
}
