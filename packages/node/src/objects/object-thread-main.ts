// The entry of a thread of `object-threads.ts`.

import { collectGarbage } from '@klamm/base/collect-garbage'
import type { TaskReply } from '@klamm/base/node'
import { onParentMessage, postToParent } from '@klamm/base/safe-worker'
import { codeOf, type ObjectTask, runTask } from './object-tasks.ts'

function reply(message: TaskReply, transfer: ArrayBuffer[] = []): void {
  postToParent(message, transfer)
}

/** Each task brings a copy of its bytes, and V8 would collect them only at 64 MiB. */
const maxGarbageBytes = 8 * 1024 * 1024
let garbageBytes = 0

onParentMessage((task: ObjectTask) => {
  if (garbageBytes > maxGarbageBytes) {
    collectGarbage({ shrinks: false })
    garbageBytes = 0
  }
  for (const each of task.args) if (each instanceof Uint8Array) garbageBytes += each.length
  try {
    const result = runTask(task)
    reply({ result }, result instanceof Uint8Array ? [result.buffer as ArrayBuffer] : [])
  } catch (error) {
    reply({ failed: `${Object(error).message}`, code: codeOf(error) })
  }
})
reply(null)
