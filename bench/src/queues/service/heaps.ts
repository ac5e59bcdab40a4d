// The live memory of this thread and of its embedded broker's thread.

import { once } from 'node:events'
import { Session } from 'node:inspector/promises'
import { getHeapSpaceStatistics } from 'node:v8'
import { runInThisContext } from 'node:vm'

export interface Heaps {
  readonly applicationMb: number
  readonly brokerMb: number
  /** The resident size of the application's young generation, which V8 chooses. */
  readonly youngMb: number
}

/** The buffers that one collection finds dead are certain to be freed only by the next. */
const expression = `(() => {
  const [v8, vm] = ['v8', 'vm'].map(name => process.getBuiltinModule(name))
  v8.setFlagsFromString('--expose-gc')
  const collect = vm.runInNewContext('gc')
  v8.setFlagsFromString('--no-expose-gc')
  collect()
  collect()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return (heapUsed + arrayBuffers) / 1e6
})()`

/** Heaps and their buffers after a full collection. The inspector session opens no port. */
export async function collectedHeaps(): Promise<Heaps> {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  const youngMb = (young?.physical_space_size ?? 0) / 1e6
  const session = new Session()
  session.connect()
  try {
    const sessionIds: string[] = []
    session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
      // Other threads, such as those for the disk, start and end with their work.
      if (workerInfo.title.includes('klamm broker')) sessionIds.push(sessionId)
    })
    await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
    if (sessionIds.length === 0) throw new Error("the broker's thread was not found")
    let brokerMb = 0
    for (const sessionId of sessionIds) brokerMb += await evaluateIn(session, sessionId)
    return { applicationMb: runInThisContext(expression), brokerMb, youngMb }
  } finally {
    session.disconnect()
  }
}

async function evaluateIn(session: Session, sessionId: string): Promise<number> {
  const signal = AbortSignal.timeout(30_000)
  const message = JSON.stringify({ id: 1, method: 'Runtime.evaluate', params: { expression } })
  const [[{ params }]] = await Promise.all([
    once(session, 'NodeWorker.receivedMessageFromWorker', { signal }),
    session.post('NodeWorker.sendMessageToWorker', { sessionId, message }),
  ])
  const value: unknown = JSON.parse(params.message).result?.result?.value
  if (typeof value !== 'number') throw new Error(`cannot measure a heap: ${params.message}`)
  return value
}
