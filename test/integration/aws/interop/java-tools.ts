// Kafka's command-line tools with AWS's Java library, using both IAM mechanisms.

import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { downloadJars, jarsDirectory, javaFlags } from '../../interop/applications/jvm.ts'
import { guestCredentials } from '../guard.ts'
import { type Context, isInstalled, runTool, type Scenario, waitFor } from './scenario.ts'

const library = 'software.amazon.msk.auth.iam'

/** As in the library's documentation. */
const mechanisms = {
  AWS_MSK_IAM: [
    `sasl.jaas.config=${library}.IAMLoginModule required;`,
    `sasl.client.callback.handler.class=${library}.IAMClientCallbackHandler`,
  ],
  OAUTHBEARER: [
    'sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
    `sasl.login.callback.handler.class=${library}.IAMOAuthBearerLoginCallbackHandler`,
    `sasl.client.callback.handler.class=${library}.IAMOAuthBearerLoginCallbackHandler`,
  ],
}

/** Downloads the jars once. Resolves with the scenario, or with the missing prerequisite. */
export async function javaTools(): Promise<Scenario | string> {
  if (!isInstalled('java')) return 'java is not installed'
  const pom = join(import.meta.dirname, 'pom.xml')
  const libs = jarsDirectory('interop-aws-jars', pom)
  if (!existsSync(libs)) {
    if (!isInstalled('mvn')) return 'Maven (mvn) is needed to download the jars'
    await downloadJars(pom, libs)
  }
  return context => scenario(context, libs)
}

async function scenario(context: Context, libs: string): Promise<void> {
  const { aws, caFile, log } = context
  const brokers = await createCluster(context)
  for (const [mechanism, lines] of Object.entries(mechanisms)) {
    const trust = ['ssl.truststore.type=PEM', `ssl.truststore.location=${caFile}`]
    const properties = ['security.protocol=SASL_SSL', `sasl.mechanism=${mechanism}`, ...lines]
    writeFileSync(join(aws.directory, mechanism), [...properties, ...trust].join('\n'))
  }
  const tool = (mechanism: string, command: string, options?: Parameters<typeof runTool>[2]) => {
    const java = ['java', ...javaFlags, '-cp', join(libs, '*')]
    const common = ['--bootstrap-server', brokers, '--command-config', mechanism]
    const args = `org.apache.kafka.tools.${command}`.split(' ')
    return runTool(context, [...java, ...args, ...common], options)
  }
  await tool('AWS_MSK_IAM', 'TopicCommand --create --topic orders')
  for (const mechanism of Object.keys(mechanisms)) {
    await tool(mechanism, 'ConsoleProducer --topic orders', { input: `${mechanism}\n` })
  }
  const consume = 'consumer.ConsoleConsumer --topic orders --from-beginning --max-messages 2'
  for (const mechanism of Object.keys(mechanisms)) {
    assert.match(await tool(mechanism, consume), /^AWS_MSK_IAM\nOAUTHBEARER$/m)
    log(`produced and consumed with ${mechanism}`)
  }
  const wrong = { env: { AWS_SECRET_ACCESS_KEY: 'wrong' } }
  await assert.rejects(
    tool('AWS_MSK_IAM', 'TopicCommand --list', wrong),
    printed(/invalid credentials/),
  )
  log('a wrong secret is rejected')
  await tool('AWS_MSK_IAM', 'AclCommand --add --allow-principal User:admin --topic orders')
  const { accessKeyId, secretAccessKey } = guestCredentials
  const env = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey }
  const deletion = tool('AWS_MSK_IAM', 'TopicCommand --delete --topic orders', { env })
  // To a principal without Describe, the topic does not exist.
  await assert.rejects(deletion, printed(/does not exist/))
  assert.match(await tool('AWS_MSK_IAM', 'TopicCommand --list'), /^orders$/m)
  log("ACLs apply to the key's principal")
}

function printed(pattern: RegExp) {
  return ({ stdout, stderr }: { stdout?: string; stderr?: string }) =>
    pattern.test(`${stdout}${stderr}`)
}

/** Resolves with the bootstrap brokers. */
async function createCluster(context: Context): Promise<string> {
  const { ClusterArn = '' } = await context.msk.createCluster({
    ClusterName: 'java',
    KafkaVersion: '3.8.x',
    NumberOfBrokerNodes: 2,
    BrokerNodeGroupInfo: {
      InstanceType: 'kafka.t3.small',
      ClientSubnets: ['subnet-a', 'subnet-b'],
    },
    ClientAuthentication: { Sasl: { Iam: { Enabled: true } } },
  })
  await waitFor(context, ClusterArn, 'ACTIVE')
  return `${(await context.msk.getBootstrapBrokers({ ClusterArn })).BootstrapBrokerStringSaslIam}`
}
