// Runs each broker in its own worker thread (worker mode). Message ports connect the threads.

import { launchOptions, nodeClock, PortHub, PortNetwork, siblingUrl } from '@klamm/base/node'
import { SafeWorker } from '@klamm/base/safe-worker'
import { threadLimits } from '@klamm/node/run/memory-budget'
import type { NodeOptions } from '@klamm/node/run/node-options'
import { sendable } from './backup-credentials.ts'
import type { ThreadData } from './control-messages.ts'
import type { Launcher, NodeEvents, NodeHandle } from './launcher.ts'
import { RemoteNode } from './remote-node.ts'
import { ThreadHost } from './thread-host.ts'

export function threadEntry(): URL {
  return siblingUrl('./thread-main', import.meta.url)
}

export class WorkerLauncher implements Launcher {
  readonly #peers = new PortHub()
  readonly #clients = new PortHub()
  readonly clients = new PortNetwork(this.#clients.attach('clients'))

  async launch(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const { brokerId } = options
    const peers = this.#peers.attach(`broker-${brokerId}`)
    const clients = this.#clients.attach(`broker-${brokerId}`)
    const data: ThreadData = { options: sendable(options), peers, clients }
    const worker = new SafeWorker(threadEntry(), {
      ...launchOptions('thread'),
      ...threadLimits(options.memory),
      workerData: data,
      transferList: [peers, clients],
      name: `klamm broker ${brokerId}`,
    })
    const body = new ThreadHost(worker, nodeClock)
    const node = new RemoteNode(brokerId, body, events, nodeClock, options.backup)
    return await node.startedOrKilled()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#peers.close()
    await this.clients[Symbol.asyncDispose]()
    this.#clients.close()
  }
}
