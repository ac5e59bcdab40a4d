// Adds a flow in one commit: its jobs in this partition at once, and the others as messages in the
// outbox.

import { type FlowLink, type FlowNode, type JobRefusal, jobLimits } from '@klamm/protocol/jobs'
import type { Dependent } from '../state/arrival.ts'
import { findJob } from '../state/ids.ts'
import { isLocal, post } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { quoted } from '../table/core/key-parts.ts'
import { sizeRefusal } from './adding.ts'
import { admit } from './admission.ts'

export function addFlow(store: Store, id: string, nodes: readonly FlowNode[]): true | JobRefusal {
  // All nodes are checked first, because a refused operation must change nothing.
  const refusal = flowRefusal(store, nodes)
  if (refusal !== undefined) return refusal
  const all = nodes.map(({ ref, topic, partition, job }) => ({ ref, topic, partition, id: job.id }))
  const dependents = nodes.map((): Dependent[] => [])
  const aliases = nodes.map(({ job }, i) => (job.dedup === undefined ? undefined : `${id} ${i}`))
  for (const [i, { dependsOn }] of nodes.entries()) {
    for (const earlier of dependsOn)
      dependents[earlier]?.push({ ...(all[i] as FlowLink), alias: aliases[i] })
  }
  for (const [i, node] of nodes.entries()) {
    const { ref, job, dependsOn, runsAfterFailure } = node
    const dependencies = dependsOn.map(earlier => all[earlier] as FlowLink)
    const links = {
      flow: { id, ref },
      alias: aliases[i],
      dependencies,
      dependents: dependents[i],
      runsAfterFailure,
    }
    if (isLocal(store, node)) admit(store, { job, links })
    else post(store, node, { kind: 'job', job, links })
  }
  return true
}

function flowRefusal(store: Store, nodes: readonly FlowNode[]): JobRefusal | undefined {
  const invalid = (message: string): JobRefusal => ({ refused: 'INVALID_REQUEST', message })
  const [refs, ids] = [new Set<string>(), new Set<string>()]
  let edges = 0
  for (const [i, node] of nodes.entries()) {
    const { ref, job, dependsOn } = node
    if (refs.has(ref)) return invalid(`the flow has two jobs with the ref ${quoted(ref)}`)
    // The later job would be a duplicate of the earlier one, and could wait for itself.
    const name = `${node.topic} ${job.id}`
    if (ids.has(name)) return invalid(`the flow has two jobs with the id ${quoted(job.id)}`)
    if (job.dedup === undefined && isLocal(store, node) && findJob(store, job.id)) {
      return invalid(`job ${quoted(ref)} of the flow must have a new id and no deduplication`)
    }
    if (job.debounce !== undefined && dependsOn.length > 0) {
      const reason = 'a later add would replace it, and run before its dependencies'
      return invalid(`job ${quoted(ref)} must not have both debounce and dependsOn: ${reason}`)
    }
    // Depending only on earlier jobs rules out cycles.
    if (dependsOn.some(each => each >= i) || new Set(dependsOn).size < dependsOn.length) {
      return invalid(`job ${quoted(ref)} of the flow must depend on distinct, earlier jobs`)
    }
    const tooLarge = sizeRefusal(store, job)
    if (tooLarge !== undefined) return tooLarge
    refs.add(ref)
    ids.add(name)
    edges += dependsOn.length
  }
  if (edges <= jobLimits.flowEdges) return undefined
  const message = `the flow has ${edges} dependencies, but the limit is ${jobLimits.flowEdges}`
  return { refused: 'MESSAGE_TOO_LARGE', message }
}
