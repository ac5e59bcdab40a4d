// Backup (10005, Klamm only): the state of the backup, and a restore point on request. Runs on the
// active controller.

import { Deadline, TimeoutError } from '@klamm/base/env'
import { Backup, type BackupResponse, errorCodes } from '@klamm/protocol'
import type { BackupStatus } from '../metrics/report.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'backups' | 'clock'>

/** Below the timeout of a forwarded request, so that the client learns the problem. */
const maxWaitMs = 20_000

export const backup = handler({
  schema: Backup,
  versions: [0, 0],
  runsOn: 'controller',
  async handle({ backups, clock }: Needs, { signal }, { makesPoint, timeoutMs }) {
    if (backups === undefined || !makesPoint) return responseOf(errorCodes.NONE, backups?.status())
    const waitMs = Math.min(Math.max(0, timeoutMs), maxWaitMs)
    using deadline = new Deadline(clock, waitMs, 'a restore point', signal)
    try {
      const status = await backups.now(deadline.signal)
      const error = status.problem === undefined ? 'NONE' : 'KAFKA_STORAGE_ERROR'
      return responseOf(errorCodes[error], status)
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      return responseOf(errorCodes.REQUEST_TIMED_OUT, backups.status())
    }
  },
  refuse: (_request, errorCode) => responseOf(errorCode, undefined),
})

function responseOf(errorCode: number, status: BackupStatus | undefined): BackupResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    problem: status?.problem ?? null,
    location: status?.location ?? null,
    intervalMs: Math.round(status?.intervalMs ?? -1),
    pointMs: Math.floor(status?.pointMs ?? -1),
    ageMs: Math.ceil(status?.ageMs ?? -1),
    verifiedMs: status?.verifiedMs ?? -1,
    damage: status?.damage ?? null,
    incomplete: status?.incomplete ?? null,
    refusedCopy: status?.refusedCopy ?? null,
  }
}
