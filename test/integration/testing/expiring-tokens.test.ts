// The option `oauth` of a test cluster.

import { Kafka as KafkaJs, logLevel } from 'kafkajs'
import { Kafka } from 'klamm'
import { type OauthToken, startTestCluster, type TestCluster } from 'klamm/testing'
import { describe, expect, onTestFinished, test } from 'vitest'

const spec = { zones: 1, oauth: true, topics: { orders: {} } }
const refused = /authentication/i

/** Connects a client, and returns a function that sends a request with it. */
async function connect(
  client: string,
  cluster: TestCluster,
  oauthBearerProvider: () => Promise<OauthToken>,
): Promise<() => Promise<unknown>> {
  const sasl = { mechanism: 'oauthbearer' as const, oauthBearerProvider }
  const options = { brokers: [...cluster.bootstrapServers], sasl }
  if (client === 'klamm') {
    const ours = new Kafka({ ...options, logger: 'silent' }).admin()
    onTestFinished(async () => await ours[Symbol.asyncDispose]())
    await ours.listTopics()
    return () => ours.listTopics()
  }
  const retry = { retries: 1 }
  const theirs = new KafkaJs({ ...options, retry, logLevel: logLevel.NOTHING }).admin()
  onTestFinished(() => theirs.disconnect())
  await theirs.connect()
  return () => theirs.listTopics()
}

describe.for(['klamm', 'kafkajs'])('%s', client => {
  test("a token expires on the cluster's clock", async () => {
    await using cluster = await startTestCluster(spec)
    const token = await cluster.oauthToken()
    await connect(client, cluster, async () => token)
    await cluster.clock.advance('3601s')
    await expect(connect(client, cluster, async () => token)).rejects.toThrow(refused)
    await connect(client, cluster, () => cluster.oauthToken())
    const expired = () => cluster.oauthToken({ lifetimeMs: 0 })
    await expect(connect(client, cluster, expired)).rejects.toThrow(refused)
  })

  test('only a client that renews its token outlives it', async () => {
    await using cluster = await startTestCluster(spec)
    const issue = () => cluster.oauthToken({ lifetimeMs: 3_000 })
    const renewing = await connect(client, cluster, issue)
    let cached: Promise<OauthToken> | undefined
    const issueOnce = (): Promise<OauthToken> => {
      cached ??= issue()
      return cached
    }
    const caching = await connect(client, cluster, issueOnce)
    const { expiresAt } = await issueOnce()
    await expect.poll(() => cluster.clock.now()).toBeGreaterThan(expiresAt)
    await expect.poll(() => caching().then(() => 'served', String)).toMatch(refused)
    await renewing()
  })
})

test('the copy of a closed cluster issues tokens through the control API', async () => {
  await using origin = await startTestCluster(spec)
  const from = await origin.snapshot()
  await origin.close()
  await using cluster = await startTestCluster({ from, control: true })
  const response = await fetch(`${cluster.control.url}/v1/oauth-tokens`, {
    method: 'POST',
    headers: { authorization: `Bearer ${cluster.control.token}` },
  })
  const token = (await response.json()) as OauthToken
  await connect('klamm', cluster, async () => token)
})

test('bad input is refused', async () => {
  await expect(startTestCluster({ oauth: {} as never })).rejects.toThrow('true or false')
  const config = { listeners: 'PLAINTEXT://127.0.0.1:0' }
  await expect(startTestCluster({ ...spec, config })).rejects.toThrow('needs a SASL listener')
  await using plain = await startTestCluster({ zones: 1 })
  await expect(plain.oauthToken()).rejects.toThrow('oauth: true')
  await using cluster = await startTestCluster(spec)
  await expect(cluster.oauthToken({ lifetimeMs: -1 })).rejects.toThrow('lifetimeMs must be')
  await expect(cluster.oauthToken({ user: '' })).rejects.toThrow('user must be')
})
