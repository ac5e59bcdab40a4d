// Runs a simulated cluster with clients that send every kind of request but have few permissions.
// Some authenticate as a user and some are anonymous. The ACLs change during the run. Every
// response is compared with the reference authorizer's decision (SEC-2), and a topic that these
// clients are never allowed to access must be unchanged at the end.

import { present, type Random, seededRandom } from '@klamm/base'
import { NetworkError, type Secrets } from '@klamm/base/env'
import { newUsers } from '@klamm/broker'
import { type AclDescription, type Admin, Kafka } from '@klamm/client'
import {
  ApiVersions,
  Produce,
  SaslAuthenticate,
  SaslHandshake,
  ScramClient,
  scramHashes,
} from '@klamm/protocol'
import { SimWorld, seededSecrets } from '@klamm/sim'
import { SimCluster } from '../../packages/testing/src/simulation/sim-cluster.ts'
import { QueueRequests } from '../fuzz/queue-requests.ts'
import { type FuzzedRequest, randomRequest, type Vocabulary } from '../fuzz/requests.ts'
import { RawConnection } from '../simulation/raw/raw-connection.ts'
import { Violation } from '../simulation/violation.ts'
import { readingOf } from './evidence.ts'
import type { Evidence } from './evidence-items.ts'
import { Laws } from './laws.ts'
import { may } from './reference-authorizer.ts'

export interface Tally {
  answers: number
  /** The numbers of response items that were allowed and denied. */
  allowed: number
  refused: number
  /** The APIs whose responses revealed something about permissions. */
  readonly apis: Set<string>
  readonly violations: Violation[]
}

const prey = ['prey-0', 'prey-1', 'prey-2']
const groups = ['group-0', 'group-1', 'member']
/** A topic that no ACL ever lets the intruders access. */
const secret = 'secret'
const hosts = [1, 2, 3, 4]
const alice = { name: 'alice', password: 'a secret of alice' }
const brokerIds = [1, 2, 3]
/** How long a client waits for a response, in ms. */
const patienceMs = 3_000
const lawMs = 400
const firstLaws = 30

const config = new Map([
  ['authorizer.class.name', 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'],
  // Allows the admin to create the first ACLs. Those cover every resource, so this setting has no
  // effect afterwards.
  ['allow.everyone.if.no.acl.found', 'true'],
  ['offsets.topic.num.partitions', '2'],
  ['transaction.state.log.num.partitions', '2'],
  ['share.coordinator.state.topic.num.partitions', '2'],
  ['group.initial.rebalance.delay.ms', '0'],
])

export async function intrude(seed: number, requests: number): Promise<Tally> {
  const world = new SimWorld({ seed, trace: { keepLines: 0 }, disk: { capacityBytes: 2 ** 40 } })
  const users = await newUsers([alice], seededSecrets(seededRandom(`users ${seed}`)))
  const cluster = new SimCluster({ world, brokerIds, config, users })
  for (const id of brokerIds) cluster.start(id)
  const { scheduler } = world
  await scheduler.runUntilTrue(() => cluster.isReady() && isWhole(cluster), 60_000)
  const env = world.node('10.9.0.1').start()
  const brokers = brokerIds.map(id => `broker-${id}:9092`)
  const admin = new Kafka({ brokers, env }).admin()
  const topicIds = await scheduler.settle(prepare(admin))
  const random = seededRandom(`intruders ${seed}`)
  const laws = new Laws({
    admin,
    clock: env.clock,
    random: random.fork('laws'),
    topics: [...prey, 'nowhere'],
    groups,
    hosts,
  })
  for (let i = 0; i < firstLaws; i++) await scheduler.settle(laws.change())
  const tally: Tally = { answers: 0, allowed: 0, refused: 0, apis: new Set(), violations: [] }
  const intruders = hosts.map(host => {
    const options = { world, cluster, laws, tally, topicIds, random: random.fork(`${host}`) }
    return new Intruder(`10.0.0.${host}`, options).ask(Math.ceil(requests / hosts.length))
  })
  let isDone = false
  const lawmaking = (async () => {
    while (!isDone) {
      await laws.change()
      await env.clock.sleep(lawMs)
    }
  })()
  await scheduler.settle(Promise.all(intruders))
  isDone = true
  await scheduler.settle(lawmaking)
  await scheduler.settle(mustBeUntouched(admin, topicIds, tally))
  for (const { error } of cluster.failures) {
    tally.violations.push(new Violation('RES-1', `a broker crashed: ${error}`))
  }
  return tally
}

/** Whether every broker sees all brokers as unfenced. */
function isWhole({ running }: SimCluster): boolean {
  return running.every(({ quorum }) => {
    return brokerIds.every(id => quorum.image.cluster.isUnfenced(id))
  })
}

/**
 * Creates the topics, and ACLs that give full access to the admin's subnet only. Resolves with the
 * topic names by ID.
 */
async function prepare(admin: Admin): Promise<ReadonlyMap<string, string>> {
  const names = [...prey, secret]
  const created = await admin.createTopics({
    topics: names.map(topic => ({ topic, numPartitions: 1, replicationFactor: 3 })),
  })
  const whatever = { principal: 'User:*', host: '10.9.0.0/16', operation: 'all' } as const
  await admin.createAcls([
    { ...whatever, resourceType: 'topic', resourceName: '*' },
    { ...whatever, resourceType: 'group', resourceName: '*' },
    { ...whatever, resourceType: 'transactionalId', resourceName: '*' },
    { ...whatever, resourceType: 'cluster', resourceName: 'kafka-cluster' },
  ])
  return new Map(created.map(({ topicId }, i) => [topicId, present(names[i], 'one result each')]))
}

/**
 * Checks that the secret topic still exists and is empty. This also catches the effects of requests
 * that have no response.
 */
async function mustBeUntouched(
  admin: Admin,
  topicIds: ReadonlyMap<string, string>,
  { violations }: Tally,
): Promise<void> {
  const [topic] = await admin.describeTopics([secret], { failures: 'return' })
  const id = topic?.value?.topicId
  const ends = id === undefined ? [] : await admin.listOffsets([{ ...start, at: 'latest' }])
  if (topicIds.get(id ?? '') === secret && ends[0]?.offset === 0) return
  violations.push(
    new Violation('SEC-2', `the topic ${secret} was modified: ${JSON.stringify(topic)}`),
  )
}

const start = { topic: secret, partition: 0 }

/** Alice's salted passwords, by salt. Without this cache, PBKDF2 takes half of a run's time. */
const saltedPasswords = new Map<string, Uint8Array>()

async function logIn(connection: RawConnection, secrets: Secrets): Promise<void> {
  const mechanism = 'SCRAM-SHA-512'
  await connection.request(SaslHandshake, 1, { mechanism })
  const client = new ScramClient(mechanism, alice.name, 'nonce')
  const first = await connection.request(SaslAuthenticate, 2, { authBytes: client.first() })
  const how = client.challenged(first.authBytes)
  const key = `${how.iterations} ${how.salt}`
  const salted =
    saltedPasswords.get(key) ?? (await secrets.salted(scramHashes[mechanism], alice.password, how))
  saltedPasswords.set(key, salted)
  await connection.request(SaslAuthenticate, 2, { authBytes: client.answer(salted) })
}

interface IntruderOptions {
  readonly world: SimWorld
  readonly cluster: SimCluster
  readonly laws: Laws
  readonly tally: Tally
  readonly topicIds: ReadonlyMap<string, string>
  readonly random: Random
}

class Intruder {
  readonly #host: string
  readonly #options: IntruderOptions
  /** The principal of the current connection. */
  #principal = ''

  constructor(host: string, options: IntruderOptions) {
    this.#host = host
    this.#options = options
  }

  /** Stops early once any intruder has found a violation. */
  async ask(count: number): Promise<void> {
    const { world, cluster, random, tally } = this.#options
    const env = world.node(this.#host).start()
    const never = new AbortController().signal
    for (let asked = 0; asked < count && tally.violations.length === 0;) {
      const brokerId = random.pick(brokerIds)
      this.#principal = random.chance(0.5) ? 'User:alice' : 'User:ANONYMOUS'
      const isUser = this.#principal === 'User:alice'
      const address = isUser ? cluster.saslAddress(brokerId) : cluster.address(brokerId)
      const connection = await RawConnection.open(env.network, address, never)
      if (isUser) await logIn(connection, env.secrets)
      const vocabulary = await this.#vocabulary(connection)
      const queue = random.chance(0.15) ? this.#queueRequests() : undefined
      for (let i = random.below(40); i >= 0 && !connection.isClosed; i--) {
        asked += 1
        const request = queue?.next() ?? randomRequest(random, vocabulary)
        const late = env.clock.sleep(patienceMs).then(() => false)
        if (!(await Promise.race([this.#ask(connection, request, queue), late]))) break
      }
      connection.close()
    }
  }

  #queueRequests(): QueueRequests {
    const { random, topicIds } = this.#options
    const [topicId, topic] = random.pick([...topicIds])
    const [scheduleTopic, deadLetterTopic] = [random.pick(prey), random.pick(prey)]
    const groupId = random.pick(groups)
    return new QueueRequests(random, { groupId, topic, topicId, scheduleTopic, deadLetterTopic })
  }

  async #vocabulary(connection: RawConnection): Promise<Vocabulary> {
    const introduction = {
      clientSoftwareName: 'intruder',
      klammUnordered: false,
      clientSoftwareVersion: '1',
    }
    const body = { ...introduction, clusterId: null, nodeId: -1 }
    const { apiKeys } = await connection.request(ApiVersions, 3, body)
    return {
      served: new Map(apiKeys.map(each => [each.apiKey, [each.minVersion, each.maxVersion]])),
      topics: [...prey, secret, 'nowhere'],
      topicIds: [...this.#options.topicIds.keys()],
      producers: new Map(),
    }
  }

  /** Returns false if the connection can no longer be used. */
  async #ask(
    connection: RawConnection,
    request: FuzzedRequest,
    queue?: QueueRequests,
  ): Promise<boolean> {
    const { schema, version, body } = request
    const { scheduler } = this.#options.world
    const askedAtMs = scheduler.nowMs
    try {
      const answer = connection.request(schema, version, body)
      // Produce with acks=0 has no response. `mustBeUntouched` checks its effect at the end.
      if (schema === Produce && 'acks' in body && body.acks === 0) {
        answer.catch(() => {})
        return false
      }
      const response = await answer
      queue?.answered(request, response)
      const reading = readingOf(schema)
      const topicName = (id: string) => this.#options.topicIds.get(id)
      const evidence = reading?.({ request: body, response, version, topicName }) ?? []
      // A request that can wait is judged by the ACLs at the time of the response, because the
      // broker must not return data to a client that lost its access while waiting.
      const fromMs = 'maxWaitMs' in body ? scheduler.nowMs : askedAtMs
      this.#judge(request, evidence, this.#options.laws.between(fromMs, scheduler.nowMs))
      return true
    } catch (error) {
      if (error instanceof NetworkError) return false
      throw error
    }
  }

  #judge(
    { schema, version, body }: FuzzedRequest,
    evidence: readonly Evidence[],
    laws: readonly (readonly AclDescription[])[],
  ): void {
    const { tally } = this.#options
    const asker = { principal: this.#principal, host: this.#host }
    tally.answers += 1
    if (evidence.length > 0) tally.apis.add(schema.name)
    for (const { what, condition, wasTrue } of evidence) {
      if (wasTrue) tally.allowed += 1
      else tally.refused += 1
      const isRight = laws.some(
        acls => condition((...asked) => may(acls, asker, ...asked)) === wasTrue,
      )
      if (isRight) continue
      const verdict = wasTrue ? 'was allowed' : 'was denied'
      const asked = `${schema.name} v${version} ${JSON.stringify(body).slice(0, 1_000)}`
      const by = JSON.stringify(laws.at(-1))
      const message =
        `${what} ${verdict} to ${this.#principal} at ${this.#host}; ` +
        `request: ${asked}; ACLs: ${by}`
      tally.violations.push(new Violation('SEC-2', message))
    }
  }
}
