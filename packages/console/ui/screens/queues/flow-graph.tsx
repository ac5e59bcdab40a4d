// The flow of a job as a graph: each job stands to the right of those that it depends on.

import type { Flow, FlowJob } from '../../../src/api/jobs.ts'
import { Card } from '../../components/layout.tsx'
import { Loaded } from '../../components/states.tsx'
import { Plain } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { layOut, nodeSize } from '../../lib/flow-layout.ts'
import { plural } from '../../lib/format.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { isJobState, jobHref, jobStates } from './job-parts.tsx'

/** Only BullMQ's flows can have more jobs than the server reads. */
const maxJobs = 1_000

export function FlowGraph({ queue, id }: { queue: string; id: string }) {
  const flow = useApi<Flow>(queueUrl(queue, '/flow', { id }))
  const count = flow.data?.jobs.length
  const size = count !== undefined && (
    <span class="muted small">
      {count >= maxJobs && 'The nearest '}
      {plural(count, 'job')}
    </span>
  )
  return (
    <Card title="Flow" aside={size}>
      <Loaded from={flow}>
        {({ jobs }) => {
          const { width, height, nodes, edges } = layOut(jobs)
          return (
            <div class="flow-scroll">
              <div class="flow" style={{ width: `${width}px`, height: `${height}px` }}>
                <svg width={width} height={height} aria-hidden="true">
                  <path d={edges.join('')} />
                </svg>
                <ul>
                  {nodes.map(({ job, x, y }) => (
                    <Node
                      key={job.ref}
                      job={job}
                      at={{ left: `${x}px`, top: `${y}px` }}
                      isCurrent={job.queue === queue && job.id === id}
                    />
                  ))}
                </ul>
              </div>
            </div>
          )
        }}
      </Loaded>
    </Card>
  )
}

interface NodeProps {
  job: FlowJob
  at: { left: string; top: string }
  isCurrent: boolean
}

function Node({ job, at, isCurrent }: NodeProps) {
  const { ref, state, note, dependsOn } = job
  const label = <Plain text={ref} maxLength={60} />
  return (
    <li
      class={isJobState(state) ? jobStates[state].tone : 'neutral'}
      style={{ ...at, width: `${nodeSize.width}px`, height: `${nodeSize.height}px` }}
      aria-current={isCurrent ? 'true' : undefined}
      title={note === null ? undefined : visible(note, 300)}
    >
      <p>{note === null ? <a href={jobHref(job)}>{label}</a> : label}</p>
      <p class="small muted">
        <span class="toned">{state ?? 'unknown'}</span> in <Plain text={job.queue} maxLength={60} />
      </p>
      {dependsOn.length > 0 && (
        <span class="visually-hidden">Depends on {visible(dependsOn.join(', '), 300)}</span>
      )}
    </li>
  )
}
