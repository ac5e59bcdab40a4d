// BullMQ on a Redis with replicas. An add resolves when all servers have flushed the job.

import { bullMqQueue } from './bullmq.ts'
import { type Contestant, loadPeer } from './contestant.ts'

interface Connection {
  call(command: string, ...args: readonly number[]): Promise<unknown>
}

const Redis = loadPeer<new (options: object) => Connection>('ioredis')

export const contestant: Contestant = async ([primary = '', ...replicas], name) => {
  const [host, port] = primary.split(':')
  const address = { host, port: Number(port) }
  // WAITAOF covers the writes of its own connection, and blocks it.
  const connection = new Redis(address)
  const flushed = () => connection.call('WAITAOF', 1, replicas.length, 0)
  const queue = await bullMqQueue(name, address, connection)
  return {
    ...queue,
    add: payload => queue.add(payload).then(flushed),
    addBulk: (...given) => queue.addBulk(...given).then(flushed),
  }
}
