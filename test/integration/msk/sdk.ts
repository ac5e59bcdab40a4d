// AWS SDK clients for a local MSK server, and helpers that wait for asynchronous operations.

import { setTimeout } from 'node:timers/promises'
import { ApplicationAutoScaling } from '@aws-sdk/client-application-auto-scaling'
import { type CreateClusterRequest, Kafka } from '@aws-sdk/client-kafka'
import { expect } from 'vitest'
import { credentials, region } from '../aws/guard.ts'

export type Msk = Kafka

interface HttpRequest {
  readonly method: string
  readonly path: string
  readonly query: Readonly<Record<string, string | string[]>>
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array<ArrayBuffer>
}

export const smallest = {
  ClusterName: 'orders',
  KafkaVersion: '3.8.x',
  NumberOfBrokerNodes: 2,
  BrokerNodeGroupInfo: { InstanceType: 'kafka.t3.small', ClientSubnets: ['subnet-a', 'subnet-b'] },
} satisfies CreateClusterRequest

/** Creates the SDK clients. The caller must have called `guardAws` first. */
export function clientsOf(endpoint: string, options: object = {}) {
  const config = { endpoint, region, credentials, maxAttempts: 1, ...options }
  return { msk: new Kafka(config), scaling: new ApplicationAutoScaling(config) }
}

/**
 * Like `clientsOf`, but a call fails if its response has a field that the SDK drops, as it does
 * with a misspelled name. Calls must not overlap.
 */
export function strictClientsOf(endpoint: string) {
  let sent: unknown
  const handle = async ({ method, path, query, headers, body }: HttpRequest) => {
    const pairs = Object.entries(query).flatMap(([name, all]) => [all].flat().map(v => [name, v]))
    const url = `${endpoint}${path}?${new URLSearchParams(pairs as [string, string][])}`
    const response = await fetch(url, { method, headers, body: body ?? null })
    const text = await response.text()
    sent = JSON.parse(text || '{}')
    const received = { statusCode: response.status, headers: Object.fromEntries(response.headers) }
    return { response: { ...received, body: new TextEncoder().encode(text) } }
  }
  const { msk, scaling } = clientsOf(endpoint, { requestHandler: { handle } })
  for (const { middlewareStack } of [msk, scaling as unknown as Msk]) {
    middlewareStack.add(next => async args => {
      const result = await next(args)
      expect(fieldsOf(result.output)).toEqual(expect.arrayContaining(fieldsOf(sent)))
      return result
    })
  }
  return { msk, scaling }
}

function fieldsOf(value: unknown, path = ''): string[] {
  const isLeaf = typeof value !== 'object' || value instanceof Date || value instanceof Uint8Array
  if (isLeaf || value === null) return [path.toLowerCase()]
  return Object.entries(value).flatMap(([name, member]) => fieldsOf(member, `${path}.${name}`))
}

export async function described(msk: Msk, ClusterArn: string) {
  return (await msk.describeCluster({ ClusterArn })).ClusterInfo!
}

/** The fields that every update needs. */
export async function current(msk: Msk, ClusterArn: string) {
  return { ClusterArn, CurrentVersion: (await described(msk, ClusterArn)).CurrentVersion }
}

/** Resolves with the description once the state is no longer `from`. */
export function leaves(msk: Msk, arn: string, from: string) {
  const changed = async () => {
    const cluster = await described(msk, arn)
    return cluster.State === from ? undefined : cluster
  }
  return eventually(changed, `a state other than ${from}`)
}

export function ended(
  msk: Msk,
  { ClusterOperationArn }: { ClusterOperationArn?: string | undefined },
) {
  const hasEnded = async () => {
    const { ClusterOperationInfo } = await msk.describeClusterOperation({ ClusterOperationArn })
    return ClusterOperationInfo?.EndTime && ClusterOperationInfo
  }
  return eventually(hasEnded, 'the end of the operation')
}

export async function completed(msk: Msk, started: Parameters<typeof ended>[1]) {
  const operation = await ended(msk, started)
  expect(operation.ErrorInfo).toBeUndefined()
  expect(operation.OperationState).toBe('UPDATE_COMPLETE')
  return operation
}

export async function deleted(msk: Msk, ClusterArn: string): Promise<void> {
  await msk.deleteCluster({ ClusterArn })
  const stateOrError = () =>
    described(msk, ClusterArn).then(
      ({ State }) => State,
      ({ name }) => name,
    )
  await expect.poll(stateOrError).toBe('NotFoundException')
}

/** The expected SDK error, for `toMatchObject`. */
export function rejection(name: string, message: string) {
  return { name: `${name}Exception`, message: expect.stringContaining(message) }
}

/** Repeats `attempt` until it has a result. The pause grows, because each call costs CPU time. */
async function eventually<T>(attempt: () => Promise<T | undefined>, what: string): Promise<T> {
  const deadline = performance.now() + 240_000
  for (let pauseMs = 10; performance.now() < deadline; pauseMs = Math.min(pauseMs * 2, 500)) {
    const value = await attempt()
    if (value !== undefined) return value
    await setTimeout(pauseMs)
  }
  throw new Error(`timed out waiting for ${what}`)
}
