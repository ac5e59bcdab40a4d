// A handler for a job thread, whose steps write from the callbacks of a socket, and fail once.

import { AsyncResource } from 'node:async_hooks'
import { once } from 'node:events'
import { MessageChannel } from 'node:worker_threads'
import type { Job, JobContext } from '@klamm/client'

const { port1: socket, port2: server } = new MessageChannel()

export default async function chat(
  { name, write, log }: Job,
  { step }: JobContext,
): Promise<number> {
  let size = 0
  const answer = async ({ attempt }: { attempt: number }): Promise<Set<Buffer>> => {
    for (const word of attempt === 1 ? ['do', 'ship'] : ['do', 'not', 'ship']) {
      socket.once('message', name === 'unbound' ? write : AsyncResource.bind(write))
      server.postMessage(word)
      await once(socket, 'message')
    }
    if (attempt === 1) throw new Error('failed')
    return new Set([Buffer.of(1)])
  }
  for (const i of [0, 1, 2]) {
    await log(`${i}`)
    await write(`${i}:`)
    const set = await step.run(`turn ${i}`, answer, { attempts: 2, backoff: false })
    size += [...(set as Set<unknown>)].filter(Buffer.isBuffer).length
    await step.sleep(`pause ${i}`, 100)
  }
  return size
}
