// The state of a Klamm cluster's backup, and a restore point on request.

import { Backup, type BackupResponse, errorCodes } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { errorOf } from './results.ts'
import { type AdminCallOptions, settleOne } from './retry-loop.ts'

/** The state of the cluster's backup, as `Admin.describeBackup` reports it. */
export interface BackupDescription {
  /** The URL of the backup. */
  readonly location: string
  /** The time between restore points, in ms. */
  readonly intervalMs: number
  /** The time of the newest restore point, in ms since the epoch. Undefined if none is known. */
  readonly pointMs: number | undefined
  /**
   * How long ago the cluster last equalled its newest restore point, in ms. An idle cluster makes
   * no points, and this stays at about one interval or less. Without a known point it is the time
   * since the controller's broker started.
   */
  readonly ageMs: number
  /** Why the last attempt made no point. */
  readonly problem: string | undefined
  /**
   * When the last verification began that found every object of the newest point, in ms since the
   * epoch. Undefined if none has ended yet.
   */
  readonly verifiedMs?: number | undefined
  /** Why the verification fails: an object is missing, corrupt or cannot be read. */
  readonly damage?: string | undefined
  /** The partitions that were unavailable at the newest point, which has their earlier state. */
  readonly incomplete?: string | undefined
  /** A copy of the cluster's data directories that has just tried to use the backup. */
  readonly refusedCopy?: string | undefined
}

/** Lets the broker's own timeout arrive, which names the problem. */
const responseGraceMs = 500
const maxInt32 = 2 ** 31 - 1

export async function describeBackup(
  core: ClientCore,
  options?: AdminCallOptions,
): Promise<BackupDescription | undefined> {
  const name = 'describing the backup'
  try {
    return await settleOne(core, name, options, async ({ send }) =>
      descriptionOf(await send('any', Backup, { makesPoint: false, timeoutMs: 0 }), name),
    )
  } catch (error) {
    // Apache Kafka.
    const unsupported = ['ERR_UNSUPPORTED_VERSION', 'UNSUPPORTED_VERSION']
    if (KafkaError.is(error) && unsupported.includes(error.code)) return undefined
    throw error
  }
}

export function backUpNow(
  core: ClientCore,
  options?: AdminCallOptions,
): Promise<BackupDescription> {
  const name = 'making a restore point'
  return settleOne(core, name, options, async ({ signal, remainingMs }) => {
    const timeoutMs = Math.min(Math.ceil(remainingMs()), maxInt32 - responseGraceMs)
    const body = { makesPoint: true, timeoutMs }
    const sent = { signal, timeoutMs: timeoutMs + responseGraceMs }
    const backup = descriptionOf(await core.brokers.request('any', Backup, body, sent), name)
    if (backup !== undefined) return backup
    const problem = 'the cluster has no backup; start every broker with the option `backup`'
    throw new KafkaError('INVALID_CONFIG', `${name}: ${problem}`)
  })
}

function descriptionOf(response: BackupResponse, name: string): BackupDescription | undefined {
  const { errorCode, problem, location, intervalMs, pointMs, ageMs } = response
  // The controller has already tried several times.
  const isFinal = errorCode === errorCodes.KAFKA_STORAGE_ERROR
  const error = errorOf(errorCode, problem, name, isFinal ? { retriable: false } : {})
  if (error !== undefined) throw error
  if (location === null) return undefined
  const point = pointMs < 0 ? undefined : pointMs
  return {
    ...{ location, intervalMs, pointMs: point, ageMs, problem: problem ?? undefined },
    verifiedMs: response.verifiedMs < 0 ? undefined : response.verifiedMs,
    damage: response.damage ?? undefined,
    incomplete: response.incomplete ?? undefined,
    refusedCopy: response.refusedCopy ?? undefined,
  }
}
