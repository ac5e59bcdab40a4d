// The entry of a thread of `object-threads.ts`.

import { parentPort } from 'node:worker_threads'
import type { TaskReply } from '@klamm/base/node'
import { codeOf, type ObjectTask, runTask } from './object-tasks.ts'

function reply(message: TaskReply, transfer: ArrayBuffer[] = []): void {
  parentPort?.postMessage(message, transfer)
}

parentPort?.on('message', (task: ObjectTask) => {
  try {
    const result = runTask(task)
    reply({ result }, result instanceof Uint8Array ? [result.buffer as ArrayBuffer] : [])
  } catch (error) {
    reply({ failed: `${Object(error).message}`, code: codeOf(error) })
  }
})
reply(null)
