// Simulated clients that keep their connections while passwords change, users are deleted and
// tokens expire. A model of when each right ends checks every record that they receive (SEC-7).

import { type Random, seededRandom } from '@klamm/base'
import { type Env, NetworkError } from '@klamm/base/env'
import { type CheckToken, newUsers } from '@klamm/broker'
import { Kafka } from '@klamm/client'
import {
  AlterUserScramCredentials,
  bearerMessage,
  errorCodes,
  Fetch,
  plainMessage,
  SaslAuthenticate,
  SaslHandshake,
  ScramClient,
  zeroUuid,
} from '@klamm/protocol'
import { SimWorld, seededSecrets } from '@klamm/sim'
import { SimCluster } from '../../packages/testing/src/simulation/sim-cluster.ts'
import { RawConnection } from '../simulation/raw/raw-connection.ts'
import { Violation } from '../simulation/violation.ts'

export interface LoginsResult {
  /** The cases that were checked. */
  readonly cases: Set<string>
  readonly violations: Violation[]
}

const ends = ['nothing', 'a deletion', 'a new password', 'the expiry'] as const
/**
 * `polls` sends short fetches, and `waits` one that outlasts its right. `stalls` also begins a
 * re-authentication, and does not finish it.
 */
const habits = ['polls', 'waits', 'stalls'] as const

interface Plan {
  readonly user: string
  readonly end: (typeof ends)[number]
  readonly habit: (typeof habits)[number]
}

const plans = ends.flatMap(end =>
  habits.map((habit): Plan => ({ user: `${habit} ${end}`, end, habit })),
)

const config = new Map([
  ['sasl.enabled.mechanisms', 'SCRAM-SHA-256,PLAIN,OAUTHBEARER'],
  ['allow.everyone.if.no.acl.found', 'true'],
  ['offsets.topic.replication.factor', '1'],
])

/** How long after the end of its right a client may be served, in ms. */
const allowedMs = { change: 1_500, expiry: 5_500 }
/** Each right ends within `rightMs`, and the record is written after `writeMs`. */
const [rightMs, writeMs] = [10_000, 20_000]

/** A token is its user and its lifetime. */
const checkToken: CheckToken = async token => {
  const [user = '', validMs] = Buffer.from(token, 'base64url').toString().split('/')
  return { user, validMs: Number(validMs) }
}

export async function runEndingLogins(seed: number): Promise<LoginsResult> {
  const world = new SimWorld({ seed, trace: { keepLines: 0 } })
  const { scheduler } = world
  const users = await newUsers(
    [{ name: 'first', password: 'p' }],
    seededSecrets(seededRandom(seed)),
  )
  const brokerIds = [1, 2, 3]
  const cluster = new SimCluster({ world, brokerIds, config, users, tokenChecks: { checkToken } })
  for (const id of brokerIds) cluster.start(id)
  await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const env = world.node('admin').start()
  const kafka = new Kafka({ brokers: ['broker-1:9092'], env, logger: 'silent' })
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  const result: LoginsResult = { cases: new Set(), violations: [] }
  const run = async (): Promise<void> => {
    await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1, replicationFactor: 3 }] })
    const control = await RawConnection.open(env.network, cluster.address(1), never)
    const setPassword = (user: string, password: string | null) =>
      alterUser(control, env, user, password)
    for (const { user } of plans) await setPassword(user, 'old')
    await env.clock.sleep(1_000)
    const leader = cluster.broker(1)?.quorum.image.topics.byName('t')?.partitions[0]?.leader ?? 1
    const clients = plans.map(async (plan, i) => {
      const own = world.node(`10.0.0.${i}`).start()
      const connection = await RawConnection.open(own.network, cluster.saslAddress(leader), never)
      const random = seededRandom(`logins ${seed} ${i}`)
      await runClient(connection, plan, { env: own, random, setPassword, result })
    })
    await env.clock.sleep(writeMs)
    await producer.send({ topic: 't', messages: [{ value: 'private' }] })
    await Promise.all(clients)
    await Promise.all([admin.close(), producer.close()])
  }
  await scheduler.settle(run())
  for (const { error } of cluster.failures)
    result.violations.push(new Violation('RES-1', `the broker crashed: ${error}`))
  return result
}

const never = new AbortController().signal

async function alterUser(
  control: RawConnection,
  { secrets }: Env,
  name: string,
  password: string | null,
): Promise<void> {
  const how = { salt: secrets.random(16), iterations: 4_096 }
  const saltedPassword = await secrets.salted('sha256', password ?? '', how)
  const { results } = await control.request(AlterUserScramCredentials, 0, {
    deletions: password === null ? [{ name, mechanism: 1 }] : [],
    upsertions: password === null ? [] : [{ name, mechanism: 1, ...how, saltedPassword }],
    klammDeclared: [],
  })
  if (results[0]?.errorCode !== errorCodes.NONE) throw new Error(JSON.stringify(results))
}

interface ClientOptions {
  readonly env: Env
  readonly random: Random
  readonly setPassword: (user: string, password: string | null) => Promise<void>
  readonly result: LoginsResult
}

async function runClient(
  connection: RawConnection,
  plan: Plan,
  options: ClientOptions,
): Promise<void> {
  const { env, random, setPassword, result } = options
  const { user, end, habit } = plan
  const validMs = 2_000 + random.below(rightMs - 2_000)
  const mechanism = end === 'the expiry' ? 'OAUTHBEARER' : random.pick(['SCRAM-SHA-256', 'PLAIN'])
  await logIn(connection, env, mechanism, user, validMs)
  let lastServedMs = env.clock.monotonicMs()
  const reading = (async (): Promise<boolean> => {
    while (!(await hasRecord(connection, habit === 'polls' ? 200 : 60_000)))
      lastServedMs = env.clock.monotonicMs()
    return true
  })().catch(error => (error instanceof NetworkError ? false : Promise.reject(error)))
  // Its response waits behind that of the fetch.
  if (habit === 'stalls') connection.request(SaslHandshake, 1, { mechanism }).catch(() => {})
  await env.clock.sleep(validMs)
  if (end === 'a deletion') await setPassword(user, null)
  if (end === 'a new password') await setPassword(user, 'new')
  const limitMs = end === 'the expiry' ? allowedMs.expiry : allowedMs.change
  const endedMs = env.clock.monotonicMs()
  await env.clock.sleep(limitMs)
  const seen = {
    isOpen: !connection.isClosed,
    gotRecord: await reading,
    ...(habit === 'polls' && { isServedLater: lastServedMs > endedMs + limitMs }),
  }
  result.cases.add(user)
  if (Object.values(seen).every(each => each === (end === 'nothing'))) return
  const message = `a client that ${habit} with ${mechanism}, after ${end}: ${JSON.stringify(seen)}`
  result.violations.push(new Violation('SEC-7', message))
}

async function logIn(
  connection: RawConnection,
  { secrets }: Env,
  mechanism: string,
  user: string,
  validMs: number,
): Promise<void> {
  const send = async (authBytes: Uint8Array): Promise<Uint8Array> => {
    const response = await connection.request(SaslAuthenticate, 2, { authBytes })
    if (response.errorCode !== errorCodes.NONE) throw new Error(`${user} cannot log in`)
    return response.authBytes
  }
  await connection.request(SaslHandshake, 1, { mechanism })
  if (mechanism === 'PLAIN') await send(plainMessage({ user, password: 'old' }))
  else if (mechanism === 'OAUTHBEARER')
    await send(bearerMessage(Buffer.from(`${user}/${validMs}`).toString('base64url')))
  else {
    const client = new ScramClient('SCRAM-SHA-256', user, 'nonce')
    const how = client.challenged(await send(client.first()))
    await send(client.answer(await secrets.salted('sha256', 'old', how)))
  }
}

async function hasRecord(connection: RawConnection, maxWaitMs: number): Promise<boolean> {
  const wanted = {
    partition: 0,
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1_000,
    replicaDirectoryId: zeroUuid,
    highWatermark: -1,
  }
  const body = {
    clusterId: null,
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs,
    minBytes: 1,
    maxBytes: 1_000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: 't', topicId: zeroUuid, partitions: [wanted] }],
    forgottenTopicsData: [],
    rackId: '',
  }
  const { responses } = await connection.request(Fetch, 4, body)
  return (responses[0]?.partitions[0]?.records?.length ?? 0) > 0
}
