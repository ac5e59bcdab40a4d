// A program that takes its time and its random numbers from Node, as most programs do. Each seed
// must give it the same run twice (invariant TST-5).

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { simulate } from 'klamm/simulation'

const jobCount = 6

/** Resolves with the hash of the run's events, and what the program has seen. */
async function runOnce(seed: number): Promise<string[]> {
  const seen: string[] = []
  await simulate({ seed, aim: false, faults: ['killProcess', 'freeze'] }, async world => {
    const done = new Set<number>()
    world.program('worker', async ({ client, incarnation, real }) => {
      setInterval(() => seen.push(`process ${incarnation} at ${performance.now()}`), 3_000)
      const queue = await client().queue<number>('jobs', { sendTimeout: false })
      const handle = async ({ data }: { data: number }): Promise<string> => {
        await new Promise(resolve => setTimeout(resolve, Math.random() * 4_000))
        // Each query ends after a real time that no seed determines.
        const query = (name: string) => real(() => sleep(Math.random() * 4, name))
        await Promise.all(['a', 'b', 'c'].map(async name => seen.push(await query(name))))
        await sleep(100, undefined, { signal: AbortSignal.timeout(60_000) })
        seen.push(`job ${data} at ${new Date().toISOString()}`)
        done.add(data)
        return `${randomUUID()} ${Date.now()}`
      }
      queue.worker(handle)
    })
    const queue = await world.client().queue<number>('jobs', { sendTimeout: false })
    for (let job = 0; job < jobCount; job++) {
      await queue.add('job', job)
      await sleep(Math.random() * 3_000)
    }
    await world.heal()
    await world.until(() => done.size === jobCount)
    seen.push(`trace ${world.traceHash}`)
  })
  return seen
}

/** Resolves with the first difference between two runs of the seed. */
export async function replayProblem(seed: number): Promise<Error | undefined> {
  const [first, second] = [await runOnce(seed), await runOnce(seed)]
  const at = first.findIndex((line, i) => line !== second[i])
  if (at === -1) return undefined
  return new Error(`TST-5: SEED=${seed} gave "${first[at]}" and then "${second[at]}"`)
}
