// Clients that authenticate with SASL, each configured as its documentation describes. Each lists
// the topics, which succeeds only after authentication.

import { spawnSync } from 'node:child_process'
import { execute } from '@klamm/base/fixture'
import { Kafka as OurKafka } from '@klamm/client'
import { Admin } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'

export type Mechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER'

export interface Place {
  readonly brokers: readonly string[]
  /** For TLS: the path and the content of the CA certificate file. */
  readonly ca?: { readonly path: string; readonly cert: string } | undefined
}

export interface Login {
  readonly mechanism: Mechanism
  readonly username: string
  /** The password, or the token for OAUTHBEARER. */
  readonly password: string
}

export const wrongPassword = 'wrong'

export interface LoginClient {
  readonly name: string
  /** Whether the client accepts an externally issued OAuth token. */
  readonly takesTokens: boolean
  /** Lists the topic names. Rejects if authentication fails. */
  topics(place: Place, login: Login): Promise<readonly string[]>
}

/** Builds the `sasl` option, which has the same shape in KafkaJS and @klamm/client. */
function saslOf({ mechanism, username, password }: Login) {
  if (mechanism === 'OAUTHBEARER') {
    const oauthBearerProvider = async () => ({ value: password })
    return { mechanism: 'oauthbearer', oauthBearerProvider } as const
  }
  return { mechanism: mechanism.toLowerCase() as 'plain', username, password }
}

const kafkaJs: LoginClient = {
  name: 'KafkaJS',
  takesTokens: true,
  async topics({ brokers, ca }, login) {
    const kafka = new Kafka({
      brokers: [...brokers],
      logLevel: logLevel.NOTHING,
      retry: { retries: 0 },
      ...(ca && { ssl: { ca: ca.cert } }),
      sasl: saslOf(login),
    })
    const admin = kafka.admin()
    try {
      await admin.connect()
      return await admin.listTopics()
    } finally {
      await admin.disconnect()
    }
  },
}

const platformatic: LoginClient = {
  name: '@platformatic/kafka',
  takesTokens: true,
  async topics({ brokers, ca }, { mechanism, username, password }) {
    const admin = new Admin({
      clientId: 'login',
      bootstrapBrokers: [...brokers],
      retries: 0,
      ...(ca && { tls: { ca: ca.cert } }),
      sasl:
        mechanism === 'OAUTHBEARER'
          ? { mechanism, token: password }
          : { mechanism, username, password },
    })
    try {
      return await admin.listTopics()
    } finally {
      await admin.close()
    }
  },
}

const kcat: LoginClient = {
  name: 'kcat',
  takesTokens: false,
  async topics({ brokers, ca }, { mechanism, username, password }) {
    const settings = {
      'security.protocol': ca === undefined ? 'SASL_PLAINTEXT' : 'SASL_SSL',
      ...(ca && { 'ssl.ca.location': ca.path }),
      'sasl.mechanisms': mechanism,
      'sasl.username': username,
      'sasl.password': password,
    }
    const options = Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`])
    const place = ['-b', brokers.join(','), '-L', '-J', '-m', '60']
    const running = execute('kcat', [...place, ...options])
    // kcat would retry a rejected password until its timeout.
    running.child.stderr?.on('data', chunk => {
      const isRejected = password === wrongPassword && `${chunk}`.includes('SASL authentication')
      if (isRejected) running.child.kill('SIGKILL')
    })
    const { stdout } = await running
    const { topics } = JSON.parse(stdout) as { topics: readonly { readonly topic: string }[] }
    return topics.map(({ topic }) => topic)
  },
}

const ours: LoginClient = {
  name: '@klamm/client',
  takesTokens: true,
  async topics({ brokers, ca }, login) {
    const kafka = new OurKafka({
      brokers,
      ...(ca && { ssl: { ca: ca.cert } }),
      sasl: saslOf(login),
    })
    await using admin = kafka.admin()
    const names: string[] = []
    for await (const { topic } of admin.topics()) names.push(topic)
    return names
  },
}

const isKcatInstalled = spawnSync('kcat', ['-V']).status === 0

export const loginClients: readonly LoginClient[] = [
  ours,
  kafkaJs,
  platformatic,
  ...(isKcatInstalled ? [kcat] : []),
]
