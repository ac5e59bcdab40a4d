// What `klamm backup` and `klamm restore` share: choosing a point, progress and errors.

import { ObjectStoreError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { OnProgress, RestorePoint } from '@klamm/broker/restore'
import { Argument, type Command } from 'commander'
import { time } from './arguments.ts'
import { Exit } from './exit-codes.ts'
import { printStatus } from './output.ts'
import type { Progress } from './progress.ts'

export interface PointOptions {
  readonly at?: number
  readonly history?: string
}

/** Ctrl-C ends the process, so nothing aborts. */
export const signal: AbortSignal = new AbortController().signal

const mebibyte = 1024 * 1024

export function urlArgument(): Argument {
  return new Argument('<url>', 'the backup: s3://bucket/prefix or file:///path')
}

export function withPointOptions(command: Command): Command {
  return command
    .addArgument(urlArgument())
    .option(
      '--at <time>',
      'use the last point at or before this time, such as 2026-01-31T12:00Z or 15m (ago); ' +
        'by default the newest',
      text => time(text, nodeClock.wallMs()),
    )
    .option('--history <id>', 'use a point of this history, from `klamm backup ls`')
}

export async function openPoint(url: string, { at, history }: PointOptions): Promise<RestorePoint> {
  const { openObjectStore } = await import('@klamm/node/objects/open-object-store')
  const { RestorePoint } = await import('@klamm/broker/restore')
  return await RestorePoint.open(openObjectStore(url), { atMs: at, history }, signal)
}

/** A longer list is cut short. */
const maxNamedDefects = 30

/** Prints what an incomplete point lacks, and returns the same as one text for each partition. */
export async function noticeDefects(point: RestorePoint): Promise<string[]> {
  const { defectText } = await import('@klamm/broker/restore')
  const texts = point.defects.map(defectText)
  if (texts.length === 0) return texts
  const { completeTimeText: earlier } = point
  const more = texts.length - maxNamedDefects
  printStatus(
    `The point of ${point.timeText} is incomplete:`,
    ...texts.slice(0, maxNamedDefects).map(text => `  ${text}`),
    ...(more > 0 ? [`  and ${more} more`] : []),
    'Transactions that wrote to these partitions may be kept only in part, and their jobs may be lost or run again.',
    ...(earlier === undefined ? [] : [`The last point without this mark is --at ${earlier}`]),
  )
  return texts
}

export function inMebibytes({ moved }: Progress): OnProgress {
  let shown = -1
  return (doneBytes, totalBytes) => {
    const done = Math.floor(doneBytes / mebibyte)
    if (done !== shown) moved(done, Math.max(1, Math.ceil(totalBytes / mebibyte)))
    shown = done
  }
}

/** Prints what is wrong with the backup or the request, and throws Exit. */
export async function explaining(run: () => Promise<void>): Promise<void> {
  const { RestoreError } = await import('@klamm/broker/restore')
  const { MissingFolderError } = await import('@klamm/node/objects/keys')
  try {
    await run()
  } catch (error) {
    if (!(error instanceof RestoreError || error instanceof ObjectStoreError)) throw error
    const { code, message } = error
    printStatus(`klamm: ${message}`)
    if (code === 'ambiguous') printStatus('klamm: choose one with --history')
    if (code === 'layout') throw new Exit('usage')
    if (code === 'empty' || code === 'noPoint' || error instanceof MissingFolderError)
      throw new Exit('notFound')
    if (code !== 'missing' && code !== 'corrupt') throw new Exit('failed')
    printStatus('klamm: an earlier point may be intact; see `klamm backup ls --points` and --at')
    throw new Exit('unhealthy')
  }
}
