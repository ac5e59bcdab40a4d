// A work queue of NATS JetStream, with one durable consumer. Each instance has one connection to
// its own server.

import { Completions, type Contestant, loadPeer, type Payload, untilReady } from './contestant.ts'

interface Consumer {
  consume(options: {
    max_messages: number
    callback(message: { json(): Payload; ack(): void }): void
  }): Promise<{ close(): Promise<void> }>
}

interface Connection {
  jetstream(): {
    publish(subject: string, data: string, options: object): Promise<unknown>
    consumers: { get(stream: string, name: string): Promise<Consumer> }
  }
  jetstreamManager(): Promise<{
    streams: {
      add(config: object): Promise<unknown>
      info(name: string): Promise<{ state: { messages: number } }>
    }
    consumers: { add(stream: string, config: object): Promise<unknown> }
  }>
}

const nats = loadPeer<{ connect(options: object): Promise<Connection> }>('nats')

let connected: Promise<Connection> | undefined

export const contestant: Contestant = async (servers, name, { index }) => {
  connected ??= untilReady(() => nats.connect({ servers: servers[index] }))
  const connection = await connected
  const { streams, consumers } = await untilReady(() => connection.jetstreamManager())
  if (index === 0) {
    const config = { name, subjects: [name], num_replicas: servers.length, retention: 'workqueue' }
    await untilReady(() => streams.add(config))
    await untilReady(() => consumers.add(name, { durable_name: 'workers', ack_policy: 'explicit' }))
  }
  const client = connection.jetstream()
  const add = (payload: Payload) =>
    client.publish(name, JSON.stringify(payload), { timeout: 60_000 })
  return {
    add,
    addBulk: payloads => Promise.all(payloads.map(add)),
    async work(concurrency, handle) {
      const completions = new Completions()
      const consumer = await untilReady(() => client.consumers.get(name, 'workers'))
      const messages = await consumer.consume({
        max_messages: concurrency,
        callback(message) {
          handle(message.json())
          message.ack()
          completions.add()
        },
      })
      return { confirmed: completions.reached, close: () => messages.close() }
    },
    unfinished: async () => (await streams.info(name)).state.messages,
  }
}
