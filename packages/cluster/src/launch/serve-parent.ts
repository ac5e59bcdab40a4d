// The broker's side of the control protocol, in its own thread or process: reports the broker's
// start to the parent, answers the parent's requests, and stops the broker when asked to.

import { ConfigError, messageOf } from '@klamm/base/env'
import type { LeftBehind } from '@klamm/broker'
import { leadershipTransferTimeoutMs } from '@klamm/node/run/node-options'
import type { FromNode, ToNode } from './control-messages.ts'
import type { StopKind } from './launcher.ts'

/** The channel to the parent that launched the node. */
export interface NodeParent {
  post(message: FromNode): void
  /** Sends a log line, or drops it if the parent has too many unread lines. */
  readonly log: (line: string) => void
  /** Registers a callback that receives every later message from the parent. */
  listen(onMessage: (message: ToNode) => void): void
  /** Closes the channel after the node has stopped. */
  leave(): void
}

export interface ServedBroker {
  readonly ports: readonly number[]
  /** Resolves if the broker crashes. Omitted if the broker reports that to the parent itself. */
  readonly failure?: Promise<Error>
  ready(): Promise<unknown>
  announceStop(how: StopKind): void
  /** Called at most once. Never rejects. */
  stop(handOverMs: number): Promise<LeftBehind | undefined>
  /** Returns the reply to a request, if there is one. */
  answer(request: ToNode, isStopping: boolean): FromNode | undefined
}

export async function serveParent(
  parent: NodeParent,
  opening: Promise<ServedBroker>,
): Promise<void> {
  const broker = await opening.catch((error: unknown) => {
    const operator = error instanceof ConfigError
    parent.post({ kind: 'notStarted', message: messageOf(error), operator })
    parent.leave()
  })
  if (broker === undefined) return
  parent.post({ kind: 'started', ports: broker.ports })
  void broker.failure?.then(error => postFailure(parent, error))
  broker.ready().then(
    () => parent.post({ kind: 'ready' }),
    () => {
      // The broker failed or stopped before it was ready; the parent has already been notified.
    },
  )
  let isStopping = false
  const stop = async (handOverMs: number): Promise<void> => {
    if (isStopping) return
    isStopping = true
    const left = await broker.stop(handOverMs)
    parent.post({ kind: 'stopped', ...(left && { left }) })
    parent.leave()
  }
  parent.listen(message => {
    if (message.kind === 'stop')
      return void stop(message.handOverMs ?? leadershipTransferTimeoutMs(message.how))
    if (message.kind === 'announceStop') {
      broker.announceStop(message.how)
      return parent.post({ kind: 'stopAnnounced' })
    }
    const reply = broker.answer(message, isStopping)
    if (reply !== undefined) parent.post(reply)
  })
}

export function postFailure(parent: NodeParent, error: unknown): void {
  parent.post({ kind: 'failed', message: messageOf(error) })
}
