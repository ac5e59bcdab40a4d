// Passes the connections of worker threads on to the network of the default client. They arrive on
// a Unix socket, which closes when its thread is terminated.

import type { Address, ByteStream } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { jsonFrame, receiveFirstFrame } from '@klamm/node/peers/first-frame'
import { routeOf } from '../service-client.ts'
import { isSameToken, newContact } from '../sharing/owner-lock.ts'
import type { OfferedCluster } from './thread-offer.ts'

export interface RelayContact extends Omit<OfferedCluster, 'client'> {
  readonly path: string
  /** Other processes can reach the socket, but only our threads and sandboxes get the token. */
  readonly token: string
  readonly brokers: readonly string[]
}

/** The first frame of a connection. */
export interface RelayRequest {
  readonly token: string
  readonly address: Address
}

/** Without a problem, the broker's bytes follow. */
export interface RelayResponse {
  readonly problem?: string
}

export interface Relay {
  readonly contact: () => Promise<RelayContact>
  readonly close: () => Promise<void>
}

export async function openRelay(find: () => Promise<OfferedCluster>): Promise<Relay> {
  const { path, token } = newContact()
  const serve = async (thread: ByteStream): Promise<void> => {
    const request = await receiveFirstFrame<RelayRequest>(thread, Object, nodeClock)
    if (!isSameToken(`${request.token}`, token)) return thread.destroy()
    const broker = await routeOf((await find()).client).network.connect(request.address)
    forward(broker, thread)
    forward(thread, broker)
    thread.write([jsonFrame({} satisfies RelayResponse)])
  }
  const listener = await new SocketNetwork().listen({ kind: 'unix', path }, thread => {
    thread.unref?.()
    serve(thread).catch((error: Error) => {
      thread.write([jsonFrame({ problem: error.message } satisfies RelayResponse)])
      thread.end()
    })
  })
  listener.unref?.()
  return {
    async contact() {
      const { client, ...ids } = await find()
      return { ...ids, path, token, brokers: routeOf(client).brokers }
    },
    close: () => listener.close(),
  }
}

function forward(from: ByteStream, to: ByteStream): void {
  from.handle({
    onData(chunk) {
      if (!to.write([chunk])) from.pause()
    },
    onDrain: () => to.resume(),
    onClose: () => to.destroy(),
  })
}
