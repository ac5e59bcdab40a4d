// A quorum queue of RabbitMQ, with persistent messages and publisher confirms. Each instance has
// one connection to its own node.

import { Completions, type Contestant, loadPeer, type Payload, untilReady } from './contestant.ts'

interface Message {
  readonly content: Buffer
}

interface Channel {
  on(event: 'error', listener: () => void): void
  assertQueue(name: string, options: object): Promise<unknown>
  checkQueue(name: string): Promise<{ messageCount: number }>
  sendToQueue(name: string, data: Buffer, options: object, done: (error: unknown) => void): void
  prefetch(count: number): Promise<unknown>
  consume(name: string, receive: (message: Message) => void): Promise<{ consumerTag: string }>
  ack(message: Message): void
  cancel(consumerTag: string): Promise<void>
  close(): Promise<void>
}

type Connection = Record<'createChannel' | 'createConfirmChannel', () => Promise<Channel>>

const amqp = loadPeer<{ connect(url: string, options: object): Promise<Connection> }>('amqplib')

async function connect(server: string | undefined) {
  const connection = await untilReady(() => amqp.connect(`amqp://${server}`, { noDelay: true }))
  const output = await connection.createConfirmChannel()
  return { connection, output, input: await connection.createChannel() }
}

let connected: ReturnType<typeof connect> | undefined

export const contestant: Contestant = async (servers, name, { index }) => {
  connected ??= connect(servers[index])
  const { connection, output, input } = await connected
  if (index === 0) await input.assertQueue(name, { arguments: { 'x-queue-type': 'quorum' } })
  // The other instances find the queue only if the nodes have formed one cluster.
  await untilReady(async () => {
    const channel = await connection.createChannel()
    channel.on('error', () => undefined)
    await channel.checkQueue(name)
    await channel.close()
  })
  const add = (payload: Payload) =>
    new Promise<void>((resolve, reject) => {
      const done = (error: unknown): void => (error ? reject(error) : resolve())
      output.sendToQueue(name, Buffer.from(JSON.stringify(payload)), { persistent: true }, done)
    })
  return {
    add,
    addBulk: payloads => Promise.all(payloads.map(add)),
    async work(concurrency, handle) {
      const completions = new Completions()
      await input.prefetch(concurrency)
      const { consumerTag } = await input.consume(name, message => {
        handle(JSON.parse(`${message.content}`))
        input.ack(message)
        completions.add()
      })
      return { confirmed: completions.reached, close: () => input.cancel(consumerTag) }
    },
    unfinished: async () => (await input.checkQueue(name)).messageCount,
  }
}
