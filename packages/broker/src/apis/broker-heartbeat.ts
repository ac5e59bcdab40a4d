// BrokerHeartbeat (63, KIP-631): a broker renews its session with the active controller and
// requests unfencing, fencing or shutdown. Inter-broker only. Offline log directories (v1) are
// ignored, because a Klamm broker has only one directory and stops if that directory fails. The
// directory is cordoned (v2, KIP-1066) while its disk is full.

import { BrokerHeartbeat, brokerIntents, errorCodes, handOverStates } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const brokerHeartbeat = handler({
  schema: BrokerHeartbeat,
  versions: [0, 2],
  runsOn: 'controller',
  allowedCallers: 'peer',
  async handle({ controller }: Needs, _context, request) {
    const intent = brokerIntents[request.klammIntent] ?? 'stay'
    const { error, handOver, ...reply } = await controller.run((active, { nowMs }) => {
      const wallMs = request.klammWallMs || undefined
      const heartbeat = { ...request, wallMs, intent, isFinishing: request.klammIsFinishing }
      const { records, reply } = active.heartbeat(heartbeat, nowMs)
      const handOver = intent === 'stay' ? 'none' : active.handOver(request.brokerId)
      return { records, reply: { ...reply, handOver } }
    })
    // If we respond "not fenced", the broker concludes that it still leads its partitions. But a
    // newer controller could have fenced that broker without our knowledge. So confirm that we are
    // still the active controller before responding. That takes a round of Raft heartbeats.
    if (reply.isCaughtUp && !reply.isFenced && !request.klammIsRoutine) await controller.confirm()
    const klammHandOver = handOverStates.indexOf(handOver)
    return { throttleTimeMs: 0, errorCode: errorCodes[error], ...reply, klammHandOver }
  },
})
