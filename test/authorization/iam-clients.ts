// Simulated clients that authenticate with IAM, with right and wrong keys, clocks and lifetimes.
// A model that knows how each request was signed predicts every response of the broker (SEC-6).

import { type Random, seededRandom } from '@klamm/base'
import { type Clock, NetworkError, silentLogger } from '@klamm/base/env'
import { IamAuthenticator, iamMessageOf, iamTokenOf, signConnect } from '@klamm/node/iam'
import {
  bearerMessage,
  DescribeCluster,
  errorCodes,
  SaslAuthenticate,
  SaslHandshake,
} from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../packages/testing/src/simulation/sim-cluster.ts'
import { RawConnection } from '../simulation/raw/raw-connection.ts'
import { Violation } from '../simulation/violation.ts'

export interface IamResult {
  /** How often each case was checked. */
  readonly counts: Map<string, number>
  readonly violations: Violation[]
}

interface Session {
  readonly user: string
  readonly expiresMs: number
}

const keys = [
  { accessKeyId: 'ALICE1', secretAccessKey: 'first', user: 'alice' },
  { accessKeyId: 'ALICE2', secretAccessKey: 'second', user: 'alice' },
  { accessKeyId: 'BOB', secretAccessKey: 'third', user: 'bob' },
]

const config = new Map([
  ['sasl.enabled.mechanisms', 'AWS_MSK_IAM,OAUTHBEARER'],
  ['authorizer.class.name', 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'],
  ['super.users', 'User:alice'],
  ['offsets.topic.replication.factor', '1'],
])

const clientCount = 20
const connectionsPerClient = 8
/** Requests avoid a time limit by this margin, or the network delay would decide the result. */
const marginMs = 2_000

export async function runIamClients(seed: number): Promise<IamResult> {
  const world = new SimWorld({ seed, trace: { keepLines: 0 } })
  const byId = new Map(keys.map(key => [key.accessKeyId, key]))
  const tokenChecks = new IamAuthenticator(byId, silentLogger).checks()
  const cluster = new SimCluster({ world, brokerIds: [1], config, users: [], tokenChecks })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const result: IamResult = { counts: new Map(), violations: [] }
  const run = async (id: number): Promise<void> => {
    const { network, clock } = world.node(`10.0.0.${id}`).start()
    const random = seededRandom(`iam ${seed} ${id}`)
    for (let i = 0; i < connectionsPerClient; i++) {
      const { signal } = new AbortController()
      const connection = await RawConnection.open(network, cluster.saslAddress(1), signal)
      await new IamClient(connection, { clock, random, result }).run()
      connection.close()
    }
  }
  await world.scheduler.settle(Promise.all(Array.from({ length: clientCount }, (_, i) => run(i))))
  for (const { error } of cluster.failures) {
    result.violations.push(new Violation('RES-1', `the broker crashed: ${error}`))
  }
  return result
}

interface ClientOptions {
  readonly clock: Clock
  readonly random: Random
  readonly result: IamResult
}

/** One connection: authenticates, waits, sends a request, and repeats until it is rejected. */
class IamClient {
  readonly #connection: RawConnection
  readonly #options: ClientOptions
  readonly #mechanism: string

  constructor(connection: RawConnection, options: ClientOptions) {
    this.#connection = connection
    this.#options = options
    this.#mechanism = options.random.pick(['AWS_MSK_IAM', 'OAUTHBEARER'])
  }

  async run(): Promise<void> {
    const { clock, random } = this.#options
    let session = await this.#authenticate(undefined)
    while (session !== undefined) {
      await clock.sleep(random.below(8_000))
      if (Math.abs(session.expiresMs - clock.wallMs()) < marginMs) await clock.sleep(2 * marginMs)
      const isExpired = clock.wallMs() > session.expiresMs
      const what = isExpired ? 'a request after the expiry' : 'a request in time'
      this.#check(what, await this.#principal(), isExpired ? 'disconnected' : session.user)
      session = this.#connection.isClosed ? undefined : await this.#authenticate(session)
    }
  }

  /** Undefined if the broker rejects the attempt. */
  async #authenticate(before: Session | undefined): Promise<Session | undefined> {
    const { request, flaw, ...session } = this.#attempt()
    const isOtherUser = before !== undefined && before.user !== session.user
    const problem = flaw ?? (isOtherUser ? 'the key of another user' : undefined)
    const mechanism = this.#mechanism
    const authBytes =
      mechanism === 'OAUTHBEARER'
        ? bearerMessage(iamTokenOf(request))
        : Buffer.from(iamMessageOf(request))
    await this.#connection.request(SaslHandshake, 1, { mechanism })
    const response = await this.#connection.request(SaslAuthenticate, 2, { authBytes })
    const isAccepted = response.errorCode === errorCodes.NONE
    const valid = before === undefined ? 'a valid signature' : 'a valid re-authentication'
    this.#check(problem ?? valid, `accepted: ${isAccepted}`, `accepted: ${problem === undefined}`)
    if (!isAccepted || problem !== undefined) return undefined
    const errorMs = this.#options.clock.wallMs() + response.sessionLifetimeMs - session.expiresMs
    const isRight = Math.abs(errorMs) < marginMs
    this.#check('the session lifetime', isRight ? 'right' : `off by ${errorMs} ms`, 'right')
    return session
  }

  /** A signed request with at most one flaw. Most expire within seconds. */
  #attempt() {
    const { clock, random } = this.#options
    const flaws = [
      'an unknown key',
      'a wrong secret',
      'a lifetime extended after signing',
      'an expired signature',
      'a clock too far ahead',
    ] as const
    const flaw = random.chance(0.3) ? random.pick(flaws) : undefined
    const key = random.pick(keys)
    const askedMs = random.pick([60_000, 900_000, 3_600_000])
    const lifetimeMs = Math.min(askedMs, 900_000)
    const slackMs = (3 + random.below(8)) * 1_000
    let aheadMs = random.chance(0.2) ? 300_000 - slackMs : slackMs - lifetimeMs
    if (flaw === 'an expired signature') aheadMs = -slackMs - lifetimeMs
    if (flaw === 'a clock too far ahead') aheadMs = 300_000 + slackMs
    const nowMs = Math.floor(clock.wallMs() / 1_000) * 1_000 + aheadMs
    const request = signConnect({
      accessKeyId: flaw === 'an unknown key' ? 'CAROL' : key.accessKeyId,
      secretAccessKey: flaw === 'a wrong secret' ? 'guessed' : key.secretAccessKey,
      region: 'eu-west-1',
      nowMs,
      lifetimeMs: askedMs,
    })
    if (flaw === 'a lifetime extended after signing') request.query.set('X-Amz-Expires', '7200')
    return { request, flaw, user: key.user, expiresMs: nowMs + lifetimeMs }
  }

  /** Infers the authenticated user: only alice is authorized for operations on the cluster. */
  async #principal(): Promise<string> {
    const body = {
      includeClusterAuthorizedOperations: true,
      endpointType: 1,
      includeFencedBrokers: false,
      klammIncludeAutopilot: false,
    }
    try {
      const response = await this.#connection.request(DescribeCluster, 0, body)
      return response.clusterAuthorizedOperations > 0 ? 'alice' : 'bob'
    } catch (error) {
      if (error instanceof NetworkError) return 'disconnected'
      throw error
    }
  }

  #check(what: string, actual: string, expected: string): void {
    const { counts, violations } = this.#options.result
    counts.set(what, (counts.get(what) ?? 0) + 1)
    if (actual === expected) return
    const message = `${what} with ${this.#mechanism}: expected ${expected}, got ${actual}`
    violations.push(new Violation('SEC-6', message))
  }
}
