// The entry of a thread of `object-threads.ts`.

import { freeBuffer } from '@klamm/base'
import type { TaskReply } from '@klamm/base/node'
import { onParentMessage, postToParent } from '@klamm/base/safe-worker'
import { codeOf, type ObjectTask, runTask } from './object-tasks.ts'

function reply(message: TaskReply, transfer: ArrayBuffer[] = []): void {
  postToParent(message, transfer)
}

onParentMessage((task: ObjectTask) => {
  try {
    const result = runTask(task)
    reply({ result }, result instanceof Uint8Array ? [result.buffer as ArrayBuffer] : [])
  } catch (error) {
    reply({ failed: `${Object(error).message}`, code: codeOf(error) })
  }
  // Each task brings a copy of its bytes, and V8 would collect them only at 64 MiB.
  for (const each of task.args)
    if (each instanceof Uint8Array) freeBuffer(each.buffer as ArrayBuffer)
})
reply(null)
