// The hub of a PortNetwork, in the parent thread. It tracks listeners and creates a MessagePort
// pair for each connection; data then flows directly between the threads.

import { MessageChannel, type MessagePort } from 'node:worker_threads'

/** A request from a thread to the hub. The hub sends one response, with the same request number. */
export type HubRequest =
  | { readonly kind: 'listen'; readonly request: number; readonly brokerId: number }
  | { readonly kind: 'unlisten'; readonly request: number; readonly brokerId: number }
  | { readonly kind: 'connect'; readonly request: number; readonly brokerId: number }

/** A message from the hub: a response, or an incoming connection. */
export type HubMessage =
  | { readonly kind: 'done'; readonly request: number }
  | { readonly kind: 'refused'; readonly request: number }
  | { readonly kind: 'connected'; readonly request: number; readonly port: MessagePort }
  | {
      readonly kind: 'accept'
      readonly brokerId: number
      readonly port: MessagePort
      readonly from: string
    }

interface Endpoint {
  readonly name: string
  readonly control: MessagePort
}

export class PortHub {
  readonly #endpoints = new Map<string, Endpoint>()
  readonly #listening = new Map<number, Endpoint>()

  /**
   * Returns a control port to pass to a `PortNetwork` in any thread. Attaching the same name again
   * (for a restarted broker) closes that name's previous port.
   */
  attach(name: string): MessagePort {
    const { port1: control, port2: theirs } = new MessageChannel()
    const party = { name, control }
    this.#endpoints.get(name)?.control.close()
    this.#endpoints.set(name, party)
    control.on('message', (request: HubRequest) => this.#onRequest(party, request))
    control.on('close', () => this.#detach(party))
    // The hub alone must not keep the process alive.
    control.unref()
    return theirs
  }

  /** Stops creating connections. Open streams stay open. */
  close(): void {
    for (const party of this.#endpoints.values()) party.control.close()
  }

  #onRequest(party: Endpoint, { kind, request, brokerId }: HubRequest): void {
    switch (kind) {
      case 'listen':
        this.#respond(party, { kind: this.#listen(party, brokerId) ? 'done' : 'refused', request })
        return
      case 'unlisten':
        if (this.#listening.get(brokerId) === party) this.#listening.delete(brokerId)
        this.#respond(party, { kind: 'done', request })
        return
      case 'connect':
        this.#connect(party, request, brokerId)
        return
    }
  }

  #listen(party: Endpoint, brokerId: number): boolean {
    if (this.#listening.has(brokerId)) return false
    this.#listening.set(brokerId, party)
    return true
  }

  #connect(party: Endpoint, request: number, brokerId: number): void {
    const listener = this.#listening.get(brokerId)
    if (listener === undefined) {
      this.#respond(party, { kind: 'refused', request })
      return
    }
    // If either thread has already exited, its port closes and the other side is notified.
    const { port1, port2 } = new MessageChannel()
    const accept: HubMessage = { kind: 'accept', brokerId, port: port1, from: party.name }
    listener.control.postMessage(accept, [port1])
    const connected: HubMessage = { kind: 'connected', request, port: port2 }
    party.control.postMessage(connected, [port2])
  }

  #respond(party: Endpoint, message: HubMessage): void {
    party.control.postMessage(message)
  }

  #detach(party: Endpoint): void {
    for (const [brokerId, listener] of this.#listening) {
      if (listener === party) this.#listening.delete(brokerId)
    }
    if (this.#endpoints.get(party.name) === party) this.#endpoints.delete(party.name)
  }
}
