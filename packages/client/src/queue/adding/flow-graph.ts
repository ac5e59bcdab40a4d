// Validates the jobs of a flow, and sorts them so that each comes after its dependencies.

import { jobLimits } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { checkOneOf, formatKind, formatValue } from '../../option-checks.ts'
import { checkJobOptions, checkLabel, checkNames, jobOptionNames } from '../options/options.ts'
import type { FlowJob } from '../types/flow-types.ts'

export interface SortedJob {
  readonly job: FlowJob
  /** Indexes of earlier jobs. */
  readonly dependsOn: readonly number[]
}

const names = ['ref', 'queue', 'name', 'data', 'dependsOn', 'onDependencyFailure', 'opts']

export function sortedFlow(jobs: readonly FlowJob[]): SortedJob[] {
  if (!Array.isArray(jobs)) throw invalid(`addFlow needs an array of jobs, got ${formatKind(jobs)}`)
  if (jobs.length === 0 || jobs.length > jobLimits.flowJobs) {
    throw invalid(`a flow must have 1 to ${jobLimits.flowJobs} jobs, got ${jobs.length}`)
  }
  const byRef = new Map<string, FlowJob>()
  let edges = 0
  for (const job of jobs as readonly FlowJob[]) {
    checkFlowJob(job)
    if (byRef.has(job.ref))
      throw invalid(`two jobs of the flow have the ref ${formatValue(job.ref)}`)
    byRef.set(job.ref, job)
    edges += job.dependsOn?.length ?? 0
  }
  if (edges > jobLimits.flowEdges) {
    throw invalid(`a flow may have ${jobLimits.flowEdges} dependencies in all, got ${edges}`)
  }
  const sorted: SortedJob[] = []
  const indexes = new Map<string, number>()
  const path = new Set<string>()
  const place = (ref: string): number => {
    const [job, index] = [byRef.get(ref), indexes.get(ref)]
    if (index !== undefined) return index
    if (job === undefined) {
      const dependent = formatValue([...path].at(-1))
      throw invalid(`${dependent} depends on ${formatValue(ref)}, which is not a ref of the flow`)
    }
    if (path.has(ref)) {
      const cycle = [...[...path].slice([...path].indexOf(ref)), ref]
      throw invalid(`the flow has a cycle: ${cycle.slice(0, 20).join(' depends on ')}`)
    }
    path.add(ref)
    const dependsOn = [...new Set(job.dependsOn)].map(place)
    path.delete(ref)
    indexes.set(ref, sorted.length)
    return sorted.push({ job, dependsOn }) - 1
  }
  for (const ref of byRef.keys()) place(ref)
  return sorted
}

function checkFlowJob(job: FlowJob): void {
  checkNames('a job of a flow', job, names)
  const { ref, name = ref, dependsOn = [], onDependencyFailure, opts = {} } = job
  checkLabel('ref', ref)
  checkLabel('the name of a job', name)
  if (!Array.isArray(dependsOn)) {
    throw invalid(`dependsOn must be an array of refs, got ${formatValue(dependsOn)}`)
  }
  checkOneOf('onDependencyFailure', onDependencyFailure, ['fail', 'run'])
  checkNames('a job of a flow', opts, jobOptionNames)
  checkJobOptions(opts)
}
