// Klamm's queue with its defaults: one partition, as many replicas as brokers.

import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from '@klamm/client'
import {
  type BenchQueue,
  bulkJobs,
  Completions,
  type Contestant,
  type Payload,
} from './contestant.ts'

export const contestant: Contestant = (brokers, name) =>
  klammQueue(new Kafka({ brokers, logger: 'error' }), name, brokers.length)

export async function klammQueue(kafka: Kafka, name: string, brokers: number): Promise<BenchQueue> {
  await using admin = kafka.admin()
  // A new broker listens before it has joined the cluster.
  while ((await admin.describeCluster()).brokers.length < brokers) await sleep(100)
  const queue = await kafka.queue<Payload>(name, { replicationFactor: brokers })
  return {
    add: payload => queue.add('job', payload),
    addBulk: (...given) => queue.addBulk(bulkJobs(...given)),
    async work(concurrency, handle, { confirms = true } = {}) {
      const worker = queue.worker(async job => handle(job.data), { concurrency })
      const completions = new Completions()
      // With a listener, each completion is a commit of its own.
      if (confirms) worker.on('completed', completions.add)
      return { confirmed: completions.reached, close: () => worker.close() }
    },
    async unfinished() {
      const { waiting, active, delayed, dead } = await queue.getJobCounts()
      return waiting + active + delayed + dead
    },
  }
}
