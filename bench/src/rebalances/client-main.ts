// The process of one client, which runs all members of its group.

import { setTimeout as sleep } from 'node:timers/promises'
import { seededRandom } from '@klamm/base'
import { serve } from '../clients/peer.ts'
import { members, type Subscription } from './members.ts'

export type Task = Subscription &
  ({ readonly kind: 'deploy' } | { readonly kind: 'busy'; readonly count: number })

const join = members[process.argv[2] as keyof typeof members]

/** Each value is a sequence number and the time of its send. */
async function deploy(task: Subscription): Promise<number[]> {
  const delaysMs = new Map<number, number>()
  let [repeats, fromMs, untilMs] = [0, Infinity, Infinity]
  const start = () =>
    join(task, async value => {
      const [sequence = 0, sentAtMs = 0] = `${value}`.split(' ').map(Number)
      await sleep(2)
      if (sentAtMs < fromMs || sentAtMs > untilMs) return
      if (delaysMs.has(sequence)) repeats += 1
      else delaysMs.set(sequence, Date.now() - sentAtMs)
    })
  const running = Array.from({ length: 6 }, start)
  await sleep(20_000)
  fromMs = Date.now()
  // Irregular steps, so that they do not keep one phase with the heartbeats.
  const random = seededRandom(1)
  const closing: Promise<void>[] = []
  for (const old of running.splice(0)) {
    running.push(start())
    await sleep(7_000 + random.below(3_000))
    closing.push(old.then(close => close()))
    await sleep(4_000 + random.below(3_000))
  }
  untilMs = Date.now()
  await sleep(10_000)
  await Promise.all(closing)
  const [delays, sequences] = [[...delaysMs.values()], [...delaysMs.keys()]]
  const missing = Math.max(...sequences) - Math.min(...sequences) + 1 - delays.length
  const meanMs = delays.reduce((a, b) => a + b) / delays.length
  return [Math.max(...delays), meanMs, repeats, missing]
}

/** Resolves with the time of the last message. */
async function busy(task: Subscription, count: number): Promise<number[]> {
  const done = Promise.withResolvers<number>()
  let left = count
  const close = await join(task, () => {
    if (--left === 0) done.resolve(Date.now())
  })
  const endMs = await done.promise
  await close()
  return [endMs]
}

serve((task: Task) => (task.kind === 'busy' ? busy(task, task.count) : deploy(task)))
