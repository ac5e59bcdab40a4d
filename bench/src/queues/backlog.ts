// The disk and memory of one server with a backlog, and after it is worked off. Nothing is timed,
// so all systems run at once.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Entrant, type Running, startWithClient } from './entrants.ts'
import { type Figure, figuresOf, type Plan } from './figures.ts'

const bytes = 200

export async function measureBacklog(
  entrants: readonly Entrant[],
  { durability, isQuick }: Plan,
): Promise<Figure[]> {
  await using stack = new AsyncDisposableStack()
  const systems: Running[] = []
  for (const entrant of entrants) systems.push(await startWithClient(stack, entrant, durability))
  const [jobs, afterSeconds] = isQuick ? [100_000, 15] : [600_000, 60]
  const count = jobs.toLocaleString('en')
  const figures = systems.map(async ({ name, cluster, clients: [client] }) => {
    const use = (when: string): Figure[] =>
      figuresOf(name, 0, [
        [{ title: `${when}: disk, MB`, better: 'less' }, cluster.diskMb],
        [{ title: `${when}: anonymous memory, MB`, better: 'less' }, cluster.memoryMb],
      ])
    await client.ask({ kind: 'add', parallel: 1, perCall: 1_000, jobs, bytes })
    await sleep((1_000 * afterSeconds) / 6)
    const waiting = use(`${count} waiting jobs`)
    await client.ask({ kind: 'process', concurrency: 100, jobs })
    await sleep(1_000 * afterSeconds)
    cluster.check()
    console.error(`backlog: ${name} done`)
    return [...waiting, ...use(`${afterSeconds} s after they are worked off`)]
  })
  return (await Promise.all(figures)).flat()
}
