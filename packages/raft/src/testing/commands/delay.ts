// `delay to=2`: holds back the matching packets until `deliver-late`. With `copy`, duplicates are
// held back and the originals stay in flight.

import { describePacket } from '../../describe.ts'
import { type Command, packetFilter } from './command.ts'

export const delay: Command = (env, command) => {
  const isCopy = command.boolean('copy')
  const before = [...env.packets]
  const packets = env.take(packetFilter(command))
  if (isCopy) env.packets = before
  env.late.push(...packets)
  for (const packet of packets) env.say(`later ${describePacket(packet)}`)
}

/** `deliver-late`: delivers the delayed packets now, in order. */
export const deliverLate: Command = env => {
  const packets = env.late
  env.late = []
  for (const packet of packets) env.deliver(packet)
}
