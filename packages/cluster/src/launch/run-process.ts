// Runs a broker in a child process, controlled by the process that owns the cluster.

import { once } from 'node:events'
import { dirname } from 'node:path'
import { nodeClock, ownMessage } from '@klamm/base/node'
import { configureOwnProcess } from '@klamm/base/own-process'
import { removeIfAbandoned } from '@klamm/node/directory/temporary-directory'
import { brokerSockets } from './broker-sockets.ts'
import type { FromNode, ProcessData, ToNode } from './control-messages.ts'
import { boundedLog, markRead } from './log-backlog.ts'
import { runNode } from './run-node.ts'

/** Cleanup is retried, because brokers that stop together race to remove the same directories. */
const cleanUpAttempts = 3
const cleanUpPauseMs = 100

export async function runProcess(): Promise<void> {
  // Ignore SIGINT. Ctrl-C sends it to the parent as well, which then stops the brokers gracefully.
  process.on('SIGINT', () => {})

  const [message] = await once(process, 'message')
  const data = message as ProcessData
  const { options, socketDirectory } = data

  /**
   * Resolves when the latest message to the parent has been sent. It is awaited before exiting,
   * because `process.exit` does not wait for pending messages.
   */
  let lastMessageSent = Promise.resolve()

  const post = (news: FromNode): void => {
    lastMessageSent = new Promise(resolve => {
      if (process.connected) process.send?.(ownMessage(news), undefined, undefined, () => resolve())
      else resolve()
    })
  }
  const parent = {
    post,
    log: boundedLog(options.brokerId, (line, unread) => {
      post({ kind: 'log', line })
      void lastMessageSent.then(() => markRead(line, unread))
    }),
    listen: (onMessage: (told: ToNode) => void) => {
      process.on('message', (told: ToNode) => onMessage(told))
      process.on('SIGTERM', () => onMessage({ kind: 'stop', how: 'alone' }))
      // Stop when the parent exits, because nothing else would ever stop this broker.
      const orphaned = (): void => onMessage({ kind: 'stop', how: 'all' })
      if (process.connected) process.on('disconnect', orphaned)
      else orphaned()
    },
    leave: () => void lastMessageSent.then(() => exit(data)),
  }

  // Suppose that the parent process exited while this broker was launching. The other brokers may
  // then have deleted the cluster's temporary directories already. Exit now, because starting would
  // create those directories again.
  await nodeClock.sleep(0)
  if (!process.connected) await exit(data)

  await runNode(parent, options, brokerSockets(socketDirectory))
  configureOwnProcess()
}

/**
 * Exits this process. If the parent has already exited and this broker is the last one to stop,
 * removes the parent's temporary directories before exiting.
 */
async function exit({ options: { dataDirectory }, socketDirectory }: ProcessData): Promise<never> {
  const paths = [socketDirectory, ...(dataDirectory === undefined ? [] : [dirname(dataDirectory)])]
  for (let attempt = 0; attempt < cleanUpAttempts && !process.connected; attempt++) {
    const outcomes = await Promise.all(paths.map(removeIfAbandoned))
    if (!outcomes.includes('inUse')) break
    await nodeClock.sleep(cleanUpPauseMs)
  }
  process.exit()
}
