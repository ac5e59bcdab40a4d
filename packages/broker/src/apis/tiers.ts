// Tiers (10012, Klamm only): a leader's requests about its tiered partitions. Inter-broker only.

import { errorCodes, Tiers } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'tiers'>

export const tiers = handler({
  schema: Tiers,
  versions: [0, 0],
  allowedCallers: 'peer',
  async handle(needs: Needs, _context, { body }) {
    return { errorCode: errorCodes.NONE, body: await needs.tiers.answer(body) }
  },
})
