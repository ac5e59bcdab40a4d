// Damages the real files of one broker of three again and again, after a stop or a SIGKILL, and
// reads everything back from that broker each time (invariant STO-11).

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { eventually } from '../integration/eventually.ts'
import { testCluster } from '../integration/test-cluster.ts'
import { damageFile, type FileGroup, fileGroups, filesOf } from './damage-file.ts'
import { Ledger } from './ledger.ts'

const brokerId = 2
const groups = Object.keys(fileGroups) as FileGroup[]

/** Each round takes the next group of files. Rejects with the seed and the damage so far. */
export async function damageBroker(
  seed: number,
  rounds: number,
  onRound: (what: string) => void = () => {},
): Promise<void> {
  const random = seededRandom(seed)
  const dataDirectory = temporaryDirectory()
  using _ = { [Symbol.dispose]: () => removeDirectory(dataDirectory) }
  const durability = seed % 2 === 0 ? 'fsync' : 'os'
  const spec = { dataDirectory, durability, mode: 'process', supervise: true } as const
  await using cluster = await testCluster({ ...spec, logLevel: 'silent' })
  const directory = join(dataDirectory, `broker-${brokerId}`)
  const plan = Array.from({ length: rounds }, (_, i) => {
    return groups[(4 * seed + i) % groups.length] as FileGroup
  })
  const done: string[] = []
  try {
    const ledger = await Ledger.open(cluster, brokerId)
    await ledger.write(plan.includes('index') ? 4_500 : 300, random)
    await ledger.readBack()
    for (const group of plan) {
      // Derived files are written some time after the records.
      if (group === 'jobs' || group === 'schedule') {
        await eventually(async () => filesOf(directory, group)[0], `the ${group} file`)
      }
      const end = group === 'journal' ? 'kill' : random.pick(['stop', 'kill'] as const)
      await cluster[end](brokerId)
      const what = `${end}, ${damageFile(directory, group, random)}`
      done.push(what)
      await cluster.restart(brokerId).catch(unlessIndex)
      await ledger.write(60, random)
      await ledger.readBack()
      for (const failure of cluster.failures) unlessIndex(failure)
      onRound(what)
    }
  } catch (cause) {
    const failures = cluster.failures.map(({ message }) => `the broker failed: ${message}`)
    const message = [`SEED=${seed}, ${durability}`, ...done, ...failures, String(cause)].join('\n')
    throw new Error(message, { cause })
  }
}

/** A broker restarts to rebuild a damaged batch index. Nothing else may stop it. */
function unlessIndex(error: Error): void {
  assert.match(error.message, /batch index.*no records were lost/i)
}
