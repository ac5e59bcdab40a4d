// ShareState (10010, Klamm only): partition leaders load and write the state of share partitions,
// and group coordinators initialize, describe, reset and delete that state. Inter-broker only.

import { errorCodes, KafkaError, ShareState } from '@klamm/protocol'
import { stateActions } from '../coordinator/share/core/types.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'shareCoordinator'>

export const shareState = handler({
  schema: ShareState,
  versions: [0, 0],
  allowedCallers: 'peer',
  async handle({ shareCoordinator }: Needs, { signal }, request) {
    const action = stateActions[request.action]
    if (action === undefined)
      throw new KafkaError('INVALID_REQUEST', `unknown ShareState action ${request.action}`)
    const { epoch, partitions } = await shareCoordinator.run({ ...request, action }, signal)
    return { errorCode: errorCodes.NONE, epoch, partitions }
  },
})
