// The segment store with and without its journal: awaited appends of several sizes, in turns.
//
//   npm run bench -- journal [--quick]

import { patchBatchStart } from '@klamm/protocol'
import { markdownTable, medianOf, numberText, ratiosOf, spreadOf, spreadText } from './report.ts'
import { interleave } from './rounds.ts'
import { oneBatch, openBoth } from './segment-store.ts'

const isQuick = process.argv.includes('--quick')
const plan = { rounds: isQuick ? 1 : 9, warmUpRounds: isQuick ? 0 : 3, order: 'reverse' } as const

/** The size of a batch, and the number of appends in a turn. */
const loads = [
  [270, 1_000],
  [4_096, 400],
  [30_000, 200],
  [524_288, 30],
] as const

type Subject = Awaited<ReturnType<typeof openBoth>>

/** The wall time and the CPU time of one append, in µs. */
async function turn({ store }: Subject, batch: Uint8Array, count: number): Promise<number[]> {
  const log = store.log('bench')
  const batches = Array.from({ length: count }, () => batch.slice())
  const [startMs, startCpu] = [performance.now(), process.cpuUsage()]
  for (const each of batches) {
    log.append(each, patchBatchStart(each, log.logEndOffset, 1))
    await log.whenDurable(log.logEndOffset)
    // As between two requests.
    await new Promise(resolve => setImmediate(resolve))
  }
  const { user, system } = process.cpuUsage(startCpu)
  return [(1_000 * (performance.now() - startMs)) / count, (user + system) / count]
}

const lines: string[][] = []
for (const durability of ['fsync', 'os'] as const) {
  const [plain, journaled] = [await openBoth(durability), await openBoth(durability)]
  journaled.engine.allowJournal?.()
  for (const [bytes, count] of loads) {
    const batch = oneBatch(bytes)
    const results = await interleave([plain, journaled], plan, each => turn(each, batch, count))
    const cells = [0, 1].flatMap(column => {
      const [before = [], after = []] = results.map(rounds => rounds.map(each => each[column] ?? 0))
      return [numberText(medianOf(before)), spreadText(spreadOf(ratiosOf(after, before)))]
    })
    lines.push([`\`${durability}\`, ${batch.length} bytes`, ...cells])
  }
  await Promise.all([plain.close(), journaled.close()])
}
const columns = ['append', 'LMDB alone, µs', '× journal', 'LMDB alone, CPU µs', '× journal']
console.log(`Node ${process.version}, ${plan.rounds} rounds: median (range)`)
console.log(markdownTable(columns, lines))
