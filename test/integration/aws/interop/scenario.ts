// Helpers shared by the scenarios of `npm run suite -- interop:aws`: running a tool and checking
// its effect.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Kafka as Msk } from '@aws-sdk/client-kafka'
import { execute } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { generateAuthTokenFromCredentialsProvider } from 'aws-msk-iam-sasl-signer-js'
import { eventually } from '../../eventually.ts'
import { type AwsGuard, credentials, region } from '../guard.ts'

export interface Context {
  readonly aws: AwsGuard
  readonly endpoint: string
  readonly caFile: string
  /** An SDK client for polling, which avoids starting the tool under test many times. */
  readonly msk: Msk
  readonly signal: AbortSignal
  log(line: string): void
}

/** Rejects if the tool fails. */
export type Scenario = (context: Context) => Promise<void>

/** The timeout for running a tool or for waiting on the cluster. */
const limitMs = 900_000

/** Looks for the program without running it. */
export function isInstalled(program: string): boolean {
  return spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0
}

/** Runs a program under the guard, and resolves with its output. Rejects unless it exits with 0. */
export async function runTool(
  { aws, signal }: Context,
  [program = '', ...args]: readonly string[],
  { input = '', env = {} }: { input?: string; env?: Readonly<Record<string, string>> } = {},
): Promise<string> {
  const options = { cwd: aws.directory, env: { ...aws.env, ...env }, signal, timeout: limitMs }
  const running = execute(program, args, options)
  running.child.stdin?.on('error', () => {}).end(input)
  return (await running).stdout
}

/** Waits until the cluster is ACTIVE, or with `deleted` until it is not found. */
export async function waitFor(
  { msk, signal }: Context,
  ClusterArn: string,
  goal: 'ACTIVE' | 'deleted',
): Promise<void> {
  const isReached = async (): Promise<true | undefined> => {
    await sleep(500, undefined, { signal })
    const { ClusterInfoList = [] } = await msk.listClusters({})
    const cluster = ClusterInfoList.find(each => each.ClusterArn === ClusterArn)
    assert.notEqual(cluster?.State, 'FAILED', cluster?.StateInfo?.Message ?? '')
    return (cluster?.State ?? 'deleted') === goal || undefined
  }
  await eventually(isReached, `the cluster being ${goal}`, limitMs)
}

/** A client that authenticates with AWS's signer. */
export function iamClient({ caFile }: Context, bootstrapBrokers: string): Kafka {
  const oauthBearerProvider = async () => {
    const options = { region, awsCredentialsProvider: async () => credentials }
    return { value: (await generateAuthTokenFromCredentialsProvider(options)).token }
  }
  return new Kafka({
    brokers: bootstrapBrokers.split(','),
    ssl: { ca: readFileSync(caFile, 'utf8') },
    sasl: { mechanism: 'oauthbearer', oauthBearerProvider },
  })
}

/** Creates the topic `orders` with one record. */
export async function produce(kafka: Kafka): Promise<void> {
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 'orders' }] })
  await using producer = kafka.producer()
  await producer.send({ topic: 'orders', messages: [{ value: 'first' }] })
}

/**
 * Asks the brokers themselves whether the updates of a scenario took effect: four brokers, volumes
 * of 20 GiB, five partitions by default, and the record of `produce` still stored.
 */
export async function checkUpdated(kafka: Kafka): Promise<void> {
  await using admin = kafka.admin()
  assert.equal((await admin.describeCluster()).brokers.length, 4)
  const offsets = await admin.fetchTopicOffsets('orders')
  const stored = offsets.reduce((sum, { high }) => sum + high, 0)
  assert.equal(stored, 1)
  await admin.createTopics({ topics: [{ topic: 'later' }] })
  assert.equal((await admin.fetchTopicOffsets('later')).length, 5)
  const [broker] = await admin.describeConfigs({ resources: [{ type: 'broker', name: '4' }] })
  assert.equal(broker?.configs.get('log.dir.max.bytes')?.value, `${20 * 2 ** 30}`)
}
