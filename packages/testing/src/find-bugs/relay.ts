// A TCP relay between one instance of the service and a broker or dependency. It passes bytes on in
// order, and lets its owner hold or fail each request that the protocol names.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { systemCode } from '@klamm/base/node'

export interface Request {
  /** The same in every run, and free of the values that the request carries. */
  readonly name: string
  /** What a request is whose name only counts it. */
  readonly detail?: string
  /** It has no number, so its faults are addressed by its detail. */
  readonly isUncounted?: boolean
  /** It tells the broker that work is done. */
  readonly isAcknowledgement?: boolean
  readonly hasNoResponse?: boolean
  /** Makes the request fail with an error of its protocol. Without it, the connection is closed. */
  readonly refuse?: (() => Refusal | Promise<Refusal>) | undefined
}

/** Bytes for the server in place of the request, or a last response for the client. */
type Refusal = { readonly error: string } & ({ send: Buffer } | { respond: string })

/** Reads one connection. */
export interface Protocol {
  fromClient(chunk: Buffer): { readonly bytes: Buffer; readonly request?: Request | undefined }[]
  fromServer(chunk: Buffer): { readonly bytes: Buffer; readonly answers: readonly Request[] }[]
}

export interface Verdict {
  /** `drop` closes the connection before the request, and `lose` before its response. */
  readonly action: 'pass' | 'fail' | 'lose' | 'drop'
  /** Called once, with what became of the request. */
  readonly onEnd?: (how: string) => void
}

export interface RelayOptions {
  readonly host: string
  readonly port: number
  /** Default: any free one. */
  readonly ownPort?: number | undefined
  readonly onConnection: () => Protocol
  /** The connection's later requests wait for the result. */
  readonly onRequest: (request: Request, bytes: Buffer) => Promise<Verdict>
}

export interface Relay extends Disposable {
  readonly port: number
}

const closed = 'the connection was closed'

export async function startRelay(options: RelayOptions): Promise<Relay> {
  const sockets = new Set<Socket>()
  const accept = (client: Socket): void => {
    const server = connect({ host: options.host, port: options.port, noDelay: true })
    for (const socket of [client, server]) {
      sockets.add(socket)
      // The loops that read the sockets get their errors too.
      socket.on('error', () => {}).on('close', () => sockets.delete(socket))
    }
    void relay(client, server, options)
  }
  const create = (): Server => createServer({ noDelay: true, allowHalfOpen: true }, accept)
  const [listener, forIpv6] = [create(), create()]
  const close = (): void => {
    for (const each of [listener, forIpv6]) each.close()
    for (const socket of sockets) socket.destroy()
  }
  await once(listener.listen(options.ownPort ?? 0, '127.0.0.1'), 'listening')
  // A fixed `localhost` may mean either address, and another server there would get the service.
  if (options.ownPort !== undefined) {
    await once(forIpv6.listen(options.ownPort, '::1'), 'listening').catch(error => {
      if (systemCode(error) !== 'EADDRINUSE') return
      close()
      throw error
    })
  }
  return { port: (listener.address() as AddressInfo).port, [Symbol.dispose]: close }
}

async function relay(client: Socket, server: Socket, options: RelayOptions): Promise<void> {
  const protocol = options.onConnection()
  const open = new Map<Request, Verdict & { readonly error: string | undefined }>()
  const cut = (): void => {
    server.destroy()
    client.destroySoon()
  }
  /** Returns false if the response is to be lost. */
  const end = (request: Request, how: string): boolean => {
    const verdict = open.get(request)
    open.delete(request)
    verdict?.onEnd?.(verdict.error ?? how)
    return verdict?.action !== 'lose'
  }
  const forward = async (request: Request, bytes: Buffer): Promise<void> => {
    const verdict = await options.onRequest(request, bytes)
    const refusal = verdict.action === 'fail' ? await request.refuse?.() : undefined
    open.set(request, { ...verdict, error: refusal?.error })
    if (verdict.action === 'pass' || verdict.action === 'lose') await write(server, bytes)
    else if (refusal !== undefined && 'send' in refusal) await write(server, refusal.send)
    else {
      if (refusal !== undefined) client.write(refusal.respond)
      cut()
    }
    if (server.destroyed) end(request, closed)
    else if (request.hasNoResponse && !end(request, 'it asks for no response')) cut()
  }
  const requests = async (): Promise<void> => {
    for await (const chunk of client.iterator({ destroyOnReturn: false })) {
      for (const { bytes, request } of protocol.fromClient(chunk)) {
        if (server.destroyed) return
        await (request === undefined ? write(server, bytes) : forward(request, bytes))
      }
    }
    server.end()
  }
  const responses = async (): Promise<void> => {
    for await (const chunk of server) {
      for (const { bytes, answers } of protocol.fromServer(chunk)) {
        if (answers.map(request => end(request, '')).includes(false)) return
        await write(client, bytes)
      }
    }
  }
  requests().catch(cut)
  await responses().then(cut, cut)
  for (const request of open.keys()) end(request, closed)
}

/** Waiting for each write bounds the relay's memory. */
function write(socket: Socket, bytes: Buffer): Promise<unknown> {
  return new Promise(resolve => socket.write(bytes, resolve))
}
