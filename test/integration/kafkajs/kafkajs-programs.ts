// Runs programs written for the KafkaJS API on both KafkaJS and `@klamm/client/kafkajs`, and
// compares the results.

import { connect } from 'node:net'
import * as ours from '@klamm/client/kafkajs'
import type { Cluster } from '@klamm/cluster'
import theirs from 'kafkajs'
import { expect } from 'vitest'
import { eventually } from '../eventually.ts'

/** The programs are written against KafkaJS's types. */
export type Library = Omit<typeof theirs, 'KafkaJSStaleTopicMetadataAssignment' | 'default'>

const libraries: readonly (readonly [string, Library])[] = [
  ['kafkajs', theirs],
  ['klamm', ours],
]

export const until = (isDone: () => boolean, what: string) =>
  eventually(async () => (isDone() ? true : undefined), what)

export const timestamp = '1700000000000'
export const maxWaitTimeInMs = 100

export interface Programs {
  kafkaOf(library: Library): theirs.Kafka
  newTopic(topic: string, numPartitions: number): Promise<string>
  same<T>(
    name: string,
    partitions: number,
    program: (library: Library, topic: string) => Promise<T>,
  ): Promise<T>
  fill(library: Library, topic: string, count: number): Promise<void>
}

/**
 * KafkaJS 2.2.4 ends a socket without removing its listeners (`Connection.disconnect`). If it has
 * connected again when the broker's FIN arrives, it takes that for the end of the new socket, and
 * its consumer crashes. So that no comparison depends on this race, an ended socket stays silent.
 */
const socketFactory: theirs.ISocketFactory = ({ host, port, onConnect }) => {
  const socket = connect({ host, port }, onConnect)
  return socket.once('finish', () => socket.removeAllListeners('end'))
}

/** `clusterOf` is called only when a program runs, so the cluster may be started later. */
export function programsOn(clusterOf: () => Cluster): Programs {
  function kafkaOf(library: Library): theirs.Kafka {
    return new library.Kafka({
      clientId: 'program',
      brokers: [...clusterOf().bootstrapServers],
      logLevel: library.logLevel.NOTHING,
      retry: { retries: 3, initialRetryTime: 50 },
      ...(library === theirs && { socketFactory }),
    })
  }

  async function newTopic(topic: string, numPartitions: number): Promise<string> {
    const admin = kafkaOf(theirs).admin()
    await admin.connect()
    await admin.createTopics({
      topics: [{ topic, numPartitions, replicationFactor: 3 }],
      waitForLeaders: true,
    })
    await admin.disconnect()
    return topic
  }

  /**
   * Runs the program with each library, on a separate topic, and checks that the results are equal.
   */
  async function same<T>(
    name: string,
    partitions: number,
    program: (library: Library, topic: string) => Promise<T>,
  ): Promise<T> {
    const results: T[] = []
    for (const [libraryName, library] of libraries) {
      results.push(await program(library, await newTopic(`${name}-${libraryName}`, partitions)))
    }
    expect(results[1]).toEqual(results[0])
    return results[1] as T
  }

  async function fill(library: Library, topic: string, count: number): Promise<void> {
    const producer = kafkaOf(library).producer()
    await producer.connect()
    const messages = Array.from({ length: count }, (_, i) => {
      return { key: `k${i}`, value: `v${i}`, timestamp, partition: 0 }
    })
    await producer.send({ topic, messages })
    await producer.disconnect()
  }

  return { kafkaOf, newTopic, same, fill }
}
