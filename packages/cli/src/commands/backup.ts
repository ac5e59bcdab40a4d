// klamm backup: lists and verifies the restore points of a backup, and makes one.

import { Command } from 'commander'
import {
  explaining,
  inMebibytes,
  noticeDefects,
  openPoint,
  type PointOptions,
  signal,
  urlArgument,
  withPointOptions,
} from '../backup-store.ts'
import { Exit } from '../exit-codes.ts'
import { explicitTimeoutMs, type GlobalOptions } from '../options.ts'
import { printFields, printRows, printStatus } from '../output.ts'
import { progressOf } from '../progress.ts'
import { AdminCommand } from './admin-command.ts'

export function backupCommand(): Command {
  return new Command('backup')
    .description('list, verify and make the restore points of a backup')
    .addCommand(list())
    .addCommand(verify())
    .addCommand(now())
}

/** An upload can take much longer than other requests. */
const defaultNowMs = 600_000

function now(): Command {
  return new AdminCommand('now')
    .description('make the running cluster store a restore point; waits for up to 10 minutes')
    .connected(async ({ admin, globals }, _options: object, command: Command) => {
      const timeoutMs = explicitTimeoutMs(command) ?? defaultNowMs
      const { location, pointMs, damage, incomplete } = await admin.backUpNow({ timeoutMs })
      const { timeText } = await import('@klamm/broker/restore')
      printFields(globals, {
        location,
        point: pointMs === undefined ? pointMs : timeText(pointMs),
        ...(damage !== undefined && { damage }),
        ...(incomplete !== undefined && { incomplete }),
      })
      if ((damage ?? incomplete) !== undefined) throw new Exit('unhealthy')
    })
}

function list(): Command {
  return new Command('ls')
    .alias('list')
    .description('list the histories of a backup, with the times that they can restore')
    .addArgument(urlArgument())
    .option('--points', 'list every restore point')
    .action((url: string, { points }: { readonly points?: true }, command: Command) =>
      explaining(() => printList(url, points === true, command.optsWithGlobals<GlobalOptions>())),
    )
}

async function printList(url: string, hasPoints: boolean, globals: GlobalOptions): Promise<void> {
  const { openObjectStore } = await import('@klamm/node/objects/open-object-store')
  const { listBackup, noBackup, storedVerification, timeText } = await import(
    '@klamm/broker/restore'
  )
  const store = openObjectStore(url)
  const listing = await listBackup(store, signal)
  if (listing === undefined) throw noBackup(store)
  const histories = listing.histories.map(({ id, manifests }) => {
    // `restoreIfEmpty` stores the point that it starts from a second time.
    const byTime = new Map(manifests.filter(each => each.isPoint).map(each => [each.timeMs, each]))
    const points = [...byTime.values()]
      .sort((a, b) => a.timeMs - b.timeMs)
      .map(each => ({ history: id, time: timeText(each.timeMs), isComplete: !each.isIncomplete }))
    return { id, manifests, points }
  })
  if (hasPoints) {
    const rows = histories.flatMap(({ points }) => points)
    printRows(globals, rows, [
      { title: 'HISTORY', cell: row => row.history },
      { title: 'TIME', cell: row => row.time },
      { title: 'COMPLETE', cell: row => row.isComplete },
    ])
    return
  }
  const { clusterId } = listing
  const rows = []
  for (const history of histories) {
    const { id, points } = history
    const { verifiedMs, damage } = await storedVerification(store, history, signal)
    rows.push({
      ...{ clusterId, history: id, points: points.length },
      ...{ oldest: points[0]?.time, newest: points.at(-1)?.time },
      isComplete: points.at(-1)?.isComplete,
      verified: verifiedMs === undefined ? undefined : timeText(verifiedMs),
      damage,
    })
  }
  printRows(globals, rows, [
    { title: 'CLUSTER', cell: row => row.clusterId },
    { title: 'HISTORY', cell: row => row.history },
    { title: 'POINTS', cell: row => row.points },
    { title: 'OLDEST', cell: row => row.oldest },
    { title: 'NEWEST', cell: row => row.newest },
    { title: 'COMPLETE', cell: row => row.isComplete },
    { title: 'VERIFIED', cell: row => row.verified },
  ])
  for (const { history, damage } of rows) {
    if (damage === undefined) continue
    printStatus(`klamm: the last recorded verification of ${history} failed: ${damage}`)
  }
}

function verify(): Command {
  return withPointOptions(new Command('verify'))
    .description('download and check one restore point; exit code 10 if it is damaged')
    .action((url: string, options: PointOptions, command: Command) =>
      explaining(async () => {
        const point = await openPoint(url, options)
        const incomplete = await noticeDefects(point)
        const isIntact = point.defects.every(({ kind }) => kind === 'stale')
        let batches: number
        {
          using progress = progressOf('MiB verified')
          batches = await point.verify(inMebibytes(progress), signal)
        }
        printFields(command.optsWithGlobals<GlobalOptions>(), {
          clusterId: point.clusterId,
          history: point.history.id,
          point: point.timeText,
          topics: point.image.topics.size,
          batches,
          bytes: point.sizeBytes,
          isIntact,
          ...(incomplete.length > 0 && { incomplete }),
        })
        if (!isIntact) throw new Exit('unhealthy')
      }),
    )
}
