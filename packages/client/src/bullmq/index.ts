// Runs BullMQ on a Klamm cluster, through BullMQ's public backend interface.

import type { BackendFactory } from 'bullmq'
import { invalid } from '../errors.ts'
import type { Kafka } from '../kafka.ts'
import { factoryOn } from './factories.ts'
import { checkVersion, installedVersion } from './version.ts'

/**
 * Returns a backend factory that keeps BullMQ's queues in the cluster of `kafka`. Pass it to
 * BullMQ's `setDefaultBackendFactory`, or to a constructor. The option `connection` opens nothing,
 * but a queue is refused if it has been used with another Redis database.
 * Throws ERR_UNSUPPORTED_VERSION unless BullMQ has version 6.2 or a later 6.x.
 */
export function klammBackend(kafka: Kafka): BackendFactory {
  if (typeof kafka?.origin !== 'function') {
    throw invalid("klammBackend needs Klamm's Kafka client, such as broker.client() or new Kafka()")
  }
  const version = installedVersion()
  if (version !== undefined) checkVersion(version)
  return factoryOn(kafka)
}
