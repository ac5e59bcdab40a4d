// The program of `bullmq.ts`, with Klamm as BullMQ's backend.

import { Kafka } from '@klamm/client'
import { klammBackend } from '@klamm/client/bullmq'
import { type BullMq, contestant as program } from './bullmq.ts'
import { type Contestant, loadPeer } from './contestant.ts'

export const contestant: Contestant = (brokers, name, instance) => {
  const backend = klammBackend(new Kafka({ brokers, logger: 'error' }))
  loadPeer<BullMq>('bullmq').setDefaultBackendFactory(backend)
  return program(brokers, name, instance)
}
