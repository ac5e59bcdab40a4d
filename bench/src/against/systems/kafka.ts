// Runs Apache Kafka in KRaft mode from its jars, as its own scripts do, and runs its tools.

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import {
  type ClusterPlan,
  portsPerBroker,
  retentionCheck,
  type Shape,
  type System,
} from './system.ts'
import { brokerTlsConfigs } from './tls.ts'

const run = promisify(execFile)
const pom = fileURLToPath(new URL('../../../peers/kafka.pom.xml', import.meta.url))
const cache = fileURLToPath(new URL('../../../node_modules/.cache/kafka', import.meta.url))

/** The directory of the jars: KAFKA_HOME if it is set. */
const libraries = join(process.env.KAFKA_HOME ?? cache, 'libs')

/** The JVM flags of Kafka's start script. */
const jvmOptions = [
  ...['-Xms1g', '-Xmx1g', '-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'],
  ...['-XX:InitiatingHeapOccupancyPercent=35', '-XX:+ExplicitGCInvokesConcurrent'],
  '-Djava.awt.headless=true',
]

export const kafka: System = {
  name: 'kafka',

  async install() {
    if (!existsSync(libraries)) {
      // A failed download must not look like an installation.
      const partial = `${libraries}.partial`
      await mkdir(partial, { recursive: true })
      const copy = ['validate', 'dependency:copy-dependencies', `-DoutputDirectory=${partial}`]
      await run('mvn', ['-q', '-B', '-f', pom, ...copy])
      await rename(partial, libraries)
    }
    const printed = await kafkaTool('kafka.Kafka', ['--version'])
    return `Apache Kafka ${printed.trim().split(' ')[0]}`
  },

  async plan(shape: Shape, directory: string, firstPort: number) {
    const ids = Array.from({ length: shape.brokers }, (_, i) => i + 1)
    const address = (id: number, which: number): string =>
      `${shape.hosts?.[id - 1] ?? '127.0.0.1'}:${firstPort + portsPerBroker * (id - 1) + which}`
    const protocol = shape.hasTls ? 'SSL' : 'PLAINTEXT'
    const voters = ids.map(id => `${id}@${address(id, 1)}`).join(',')
    const commands: ClusterPlan['commands'][number][] = []
    const formatted: Promise<string>[] = []
    for (const id of ids) {
      const file = join(directory, `broker-${id}.properties`)
      const properties = {
        'node.id': id,
        'process.roles': 'broker,controller',
        'controller.quorum.voters': voters,
        listeners: `${protocol}://${address(id, 0)},CONTROLLER://${address(id, 1)}`,
        'controller.listener.names': 'CONTROLLER',
        'inter.broker.listener.name': protocol,
        'listener.security.protocol.map': `${protocol}:${protocol},CONTROLLER:PLAINTEXT`,
        'broker.rack': `zone-${id}`,
        'log.dirs': join(directory, `broker-${id}`),
        ...replication(shape),
        ...retentionCheck,
        ...(shape.hasTls && brokerTlsConfigs(directory)),
      }
      const lines = Object.entries(properties).map(([name, value]) => `${name}=${value}\n`)
      await writeFile(file, lines.join(''))
      const format = ['format', '-t', '4kq2Jt0hQ3GmDq0mVvY0dw', '-c', file, '--ignore-formatted']
      formatted.push(kafkaTool('kafka.tools.StorageTool', format))
      commands.push({ file: 'java', args: [...jvmOptions, ...classPath(), 'kafka.Kafka', file] })
    }
    await Promise.all(formatted)
    return { bootstrapServers: ids.map(id => address(id, 0)), commands }
  },
}

function replication({ brokers }: Shape): Readonly<Record<string, number>> {
  return {
    'min.insync.replicas': brokers === 1 ? 1 : 2,
    'offsets.topic.replication.factor': brokers,
    'offsets.topic.num.partitions': 50,
    'transaction.state.log.replication.factor': brokers,
    'share.coordinator.state.topic.replication.factor': brokers,
    'group.initial.rebalance.delay.ms': 0,
  }
}

/** Runs one of Kafka's tools until it exits or `signal` kills it; resolves with its output. */
export async function kafkaTool(
  name: string,
  args: readonly string[],
  signal = AbortSignal.timeout(180_000),
): Promise<string> {
  return (await run('java', toolArguments(name, args), { signal, killSignal: 'SIGKILL' })).stdout
}

/** The arguments of `java` for a class or a source file that uses Kafka's jars. */
export function toolArguments(name: string, args: readonly string[]): string[] {
  return ['-Xmx512m', ...classPath(), name, ...args]
}

function classPath(): string[] {
  return ['-cp', join(libraries, '*')]
}
