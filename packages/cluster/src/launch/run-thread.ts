// A node in its worker thread.

import { parentPort, workerData } from 'node:worker_threads'
import { present } from '@klamm/base'
import { PortNetwork } from '@klamm/base/node'
import type { ThreadData, ToNode, ToThread } from './control-messages.ts'
import { runNode } from './run-node.ts'

const port = present(parentPort, 'a node runs in a worker thread')
const { options, ...ports } = workerData as ThreadData
const peers = new PortNetwork(ports.peers)
const clients = new PortNetwork(ports.clients)

port.on('message', (message: ToThread) => {
  if (message.kind !== 'freeze') return
  port.postMessage({ kind: 'frozen' })
  Atomics.wait(message.stillness, 0, 1)
})

const parent = {
  post: port.postMessage.bind(port),
  listen: (onMessage: (message: ToNode) => void) => {
    port.on('message', (message: ToThread) => {
      if (message.kind !== 'freeze') onMessage(message)
    })
  },
  leave: () => {
    port.close()
    void peers[Symbol.asyncDispose]()
    void clients[Symbol.asyncDispose]()
  },
}

void runNode(parent, options, { peers, clients })
