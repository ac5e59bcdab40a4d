// `elect id=1`: lets an election timeout pass, then has the node campaign until it is the leader.
// `nodes=(1,2)` lists the nodes that it can reach. Only vote and pre-vote packets are delivered;
// all other packets stay in flight.

import type { Command } from './command.ts'

export const elect: Command = (env, command) => {
  const nodeId = command.number('id')
  const nodes = command.numbers(
    'nodes',
    env.nodes.map(({ id }) => id.nodeId),
  )
  // Advance the clock so that no node has recent leader contact. No timer fires, because the nodes
  // are not ticked.
  env.nowMs += 1000
  for (let attempt = 0; attempt < 3; attempt++) {
    env.touch(nodeId, node => node.campaign())
    for (const kind of ['preVote', 'preVoteResponse', 'vote', 'voteResponse']) {
      for (const packet of env.take({ kind })) {
        const isReachable = nodes.includes(packet.from.nodeId) && nodes.includes(packet.to.nodeId)
        if (isReachable) env.deliver(packet)
      }
    }
    const { role, term } = env.running(nodeId).status()
    env.silence()
    if (role !== 'leader') continue
    env.say(`${nodeId} leads term ${term}`)
    return
  }
  env.say(`${nodeId} does not get elected`)
}
