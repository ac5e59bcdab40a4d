// BackupRound (10011, Klamm only): the steps of a restore point. Inter-broker only.

import { BackupRound, errorCodes, KafkaError } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'backups'>

export const backupRound = handler({
  schema: BackupRound,
  versions: [0, 0],
  allowedCallers: 'peer',
  async handle({ backups }: Needs, { signal }, { body }) {
    if (backups === undefined) throw new KafkaError('INVALID_CONFIG', 'no backup is configured')
    return { errorCode: errorCodes.NONE, body: await backups.answer(body, signal) }
  },
})
