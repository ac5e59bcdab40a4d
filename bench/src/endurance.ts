// Measures whether a log slows down under sustained writes, and the event loop delay that it
// causes: appends 8 GiB while retaining 2 GiB, interleaved with the same writes to plain files.
//
//   npm run bench -- endurance [--quick]

import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { parseArgs } from 'node:util'
import { textTable } from '@klamm/base'
import { configureOwnProcess } from '@klamm/base/own-process'
import { medianOf, numberText } from './report.ts'
import { appendToFile, appendToStore, openBoth, received } from './segment-store.ts'

const { values } = parseArgs({ options: { quick: { type: 'boolean', default: false } } })

const gibibyte = 1024 ** 3
const allBytes = values.quick ? gibibyte / 2 : 8 * gibibyte
const [keptBytes, turnBytes] = [allBytes / 4, allBytes / 32]
const [batchBytes, partitions] = [128 * 1024, 12]

interface Turn {
  /** Speed relative to plain files with the same retention. */
  readonly ratio: number
  /**
   * Speed relative to a file that is truncated each time, and so reuses the pages that it just
   * freed.
   */
  readonly ratioToEmptied: number
  readonly delayP99Ms: number
}

// As brokers do: what is measured is theirs.
configureOwnProcess()
await benchEndurance()
process.exit()

async function benchEndurance(): Promise<void> {
  const { directory, file, store, close } = await openBoth('os')
  const logs = Array.from({ length: partitions }, (_, i) => store.log(`endurance-${i}`))
  const turns: Turn[] = []
  /** The bytes that each log retains after each round. */
  const ends: number[][] = []
  try {
    for (let appended = 0; appended < allBytes; appended += turnBytes) {
      const batches = received(batchBytes, turnBytes)
      const emptiedMs = await timed(() => appendToFile(file, 'os', batches))
      await using segment = await open(join(directory, `plain-${appended}`), 'w')
      const plainMs = await timed(() => appendToFile(segment, 'os', batches))
      const delay = monitorEventLoopDelay({ resolution: 1 })
      delay.enable()
      const ms = await timed(() => appendToStore(store, logs, batches))
      delay.disable()
      // Retention: delete the excess.
      ends.push(logs.map(log => log.logEndOffset))
      const starts = ends[ends.length - 1 - keptBytes / turnBytes]
      await Promise.all(logs.map((log, i) => log.setLogStartOffset(starts?.[i] ?? 0)))
      await rm(join(directory, `plain-${appended - keptBytes}`), { force: true })
      turns.push({
        ratio: plainMs / ms,
        ratioToEmptied: emptiedMs / ms,
        delayP99Ms: delay.percentile(99) / 1e6,
      })
    }
  } finally {
    await close()
  }
  const quarter = turns.length / 4
  const rows = [0, 1, 2, 3].map(i => {
    const those = turns.slice(i * quarter, (i + 1) * quarter)
    const upTo = `${((i + 1) * quarter * turnBytes) / gibibyte} GiB`
    const columns = ['ratio', 'ratioToEmptied', 'delayP99Ms'] as const
    return [upTo, ...columns.map(name => numberText(medianOf(those.map(turn => turn[name]))))]
  })
  console.log(
    textTable(rows, ['appended', '× plain files', '× truncated file', 'event loop p99 ms']),
  )
}

async function timed(run: () => unknown): Promise<number> {
  const startMs = performance.now()
  await run()
  return performance.now() - startMs
}
