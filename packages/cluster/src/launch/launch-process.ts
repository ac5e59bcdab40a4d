// Runs each broker in its own child process (process mode). This mode is meant for production on a
// single host, and for tests that need real crashes.

import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Network } from '@klamm/base/env'
import { launchOptions, nodeClock, siblingUrl } from '@klamm/base/node'
import { TemporaryDirectory } from '@klamm/node/directory/temporary-directory'
import type { NodeOptions } from '@klamm/node/run/node-options'
import { sendable } from './backup-credentials.ts'
import { brokerSockets } from './broker-sockets.ts'
import type { ProcessData } from './control-messages.ts'
import type { Launcher, NodeEvents, NodeHandle } from './launcher.ts'
import { ProcessHost } from './process-host.ts'
import { RemoteNode } from './remote-node.ts'

/**
 * Returns the V8 flags that limit the old space to `heapMiB`. The young generation uses an
 * additional 3/16 of that size.
 */
export function heapFlags(heapMiB: number | undefined): string[] {
  if (heapMiB === undefined) return []
  return [`--max-old-space-size=${heapMiB}`, `--max-semi-space-size=${Math.ceil(heapMiB / 16)}`]
}

export class ProcessLauncher implements Launcher {
  readonly clients: Network
  /** The directory of the brokers' Unix sockets. */
  readonly socketDirectory: string
  readonly #directory: TemporaryDirectory

  private constructor(directory: TemporaryDirectory) {
    this.#directory = directory
    this.socketDirectory = directory.path
    this.clients = brokerSockets(directory.path).clients
  }

  /** Pass `socketDirectory` to adopt the directory of brokers that are already running. */
  static async open(socketDirectory?: string): Promise<ProcessLauncher> {
    // The sockets are not in the data directory, because a socket path is limited to about 100
    // bytes.
    if (socketDirectory === undefined) return new ProcessLauncher(await TemporaryDirectory.create())
    return new ProcessLauncher(await TemporaryDirectory.adopt(socketDirectory))
  }

  /**
   * Gives up the socket directory without deleting it, so that another process can take it over.
   */
  disown(): Promise<void> {
    return this.#directory.disown()
  }

  async launch(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const { brokerId } = options
    const { execArgv = [], env } = launchOptions('process')
    const child = fork(fileURLToPath(siblingUrl('./process-main', import.meta.url)), {
      execArgv: [...execArgv, ...heapFlags(options.heapMiB)],
      env,
      serialization: 'advanced',
    })
    const data: ProcessData = { options: sendable(options), socketDirectory: this.socketDirectory }
    const node = new RemoteNode(brokerId, new ProcessHost(child), events, nodeClock, options.backup)
    if (child.connected) child.send(data, () => undefined)
    return await node.startedOrKilled()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#directory[Symbol.asyncDispose]()
  }
}
