// Makes the backends of BullMQ's objects, for a given client or for one that is found later.

import type { BackendFactory } from 'bullmq'
import type { Kafka } from '../kafka.ts'
import { KlammBackend } from './backend.ts'
import { Links } from './links.ts'
import { databaseOf } from './redis-database.ts'
import { Session } from './session.ts'
import { warnOfCopiesOnRedis } from './version.ts'

export function factoryOn(kafka: Kafka): BackendFactory {
  const links = new Links(kafka)
  const probe = kafka.origin().options.env?.probe
  let isUsed = false
  const factory: BackendFactory = (name, options, { withBlockingConnection } = {}) => {
    if (!isUsed) warnOfCopiesOnRedis(factory)
    isUsed = true
    const role = withBlockingConnection ? 'worker' : 'other'
    const session = new Session(links, databaseOf(options.connection))
    const backend = new KlammBackend({ name, options, session, role })
    probe?.watchBullmq({ backend, queue: name, options, isWorker: role === 'worker' })
    return backend
  }
  return factory
}

/** Each of BullMQ's objects calls `find` at its first use, and then keeps that client. */
export function lazyFactory(find: () => Promise<Kafka>): BackendFactory {
  const known = new WeakMap<Kafka, Links>()
  const findLinks = async (): Promise<Links> => {
    const kafka = await find()
    const links = known.getOrInsertComputed(kafka, () => new Links(kafka))
    return links
  }
  return (name, options, { withBlockingConnection } = {}) => {
    const role = withBlockingConnection ? 'worker' : 'other'
    const session = new Session(findLinks, databaseOf(options.connection))
    return new KlammBackend({ name, options, session, role })
  }
}
