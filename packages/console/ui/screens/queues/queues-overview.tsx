// The queues on the overview: whether they need attention, their counts, and their backlog.

import { useMemo } from 'preact/hooks'
import type { Attention } from '../../../src/api/attention.ts'
import type { Page } from '../../../src/api/common.ts'
import type { Health } from '../../../src/api/overview.ts'
import type { QueueSummary } from '../../../src/api/queues.ts'
import { Chart } from '../../components/chart.tsx'
import { Card } from '../../components/layout.tsx'
import { Loaded, Notice } from '../../components/states.tsx'
import { Table } from '../../components/table.tsx'
import { apiUrl, session } from '../../lib/api.ts'
import { compact, count, plural } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { defaultRefreshMs, type Resource, useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { QueueFindings } from '../attention.tsx'
import { queueColumns } from './queues.tsx'

/** As many lines as there are colors, and an hour of samples. */
const [maxRows, maxLines, maxSamples] = [10, 6, 720]

const columns = queueColumns.map(({ sort: _, ...column }) => column)

/** They outlast a visit to another page, but not the login. */
let samples: { time: number; waiting: ReadonlyMap<string, number | undefined> }[] = []
session.subscribe(() => {
  samples = []
})

export function QueuesOverview(props: { health: Health; attention: Resource<Attention> }) {
  const sort = '-waiting'
  const list = useApi<Page<QueueSummary>>(
    apiUrl('queues', { sort, activity: true, pageSize: maxRows }),
  )
  const total = list.data?.total ?? 0
  const aside = total > maxRows && (
    <a class="small" href={href(['queues'], { sort })}>
      {count(total - maxRows)} more
    </a>
  )
  return (
    <>
      <Loaded from={props.attention}>
        {({ queues, groups }) => (
          <>
            <Verdict
              queues={queues}
              isRestWell={props.health.status === 'healthy' && groups.total === 0}
            />
            {(queues.total > 0 || queues.unchecked.length > 0) && <QueueFindings queues={queues} />}
          </>
        )}
      </Loaded>
      <Card title="Jobs by queue" aside={aside}>
        <Loaded from={list}>
          {({ items }) => (
            <Table
              label="Jobs by queue"
              columns={columns}
              rows={items}
              rowKey={({ name }) => name}
            />
          )}
        </Loaded>
      </Card>
      {list.data && <Backlog queues={list.data.items} />}
    </>
  )
}

function Verdict({ queues, isRestWell }: { queues: Attention['queues']; isRestWell: boolean }) {
  const { items, total, unchecked } = queues
  if (total > 0) {
    const isUrgent = items.some(({ kind }) => kind === 'stuck' || kind === 'dying')
    return (
      <Notice tone={isUrgent ? 'bad' : 'warn'}>
        <strong>
          {plural(total, 'queue')} {total === 1 ? 'needs' : 'need'} attention.
        </strong>
      </Notice>
    )
  }
  if (!isRestWell || unchecked.length > 0) return null
  return (
    <Notice tone="good">
      <strong>Healthy.</strong> The cluster is up, and no queue is stuck or has dead jobs.
    </Notice>
  )
}

function Backlog({ queues }: { queues: readonly QueueSummary[] }) {
  const series = useMemo(() => {
    const waiting = new Map(queues.map(({ name, counts }) => [name, counts?.waiting]))
    samples = [...samples, { time: Date.now(), waiting }].slice(-maxSamples)
    // By name, so that a queue keeps its color when another one overtakes it.
    const names = [...waiting.keys()].slice(0, maxLines).sort()
    const lines = names.map(name => ({
      label: visible(name, 60),
      values: samples.map(sample => sample.waiting.get(name) ?? null),
    }))
    return { times: samples.map(({ time }) => time), lines }
  }, [queues])
  return (
    <Chart
      {...series}
      title="Backlog"
      description="Waiting jobs of the longest queues, measured while this page is open"
      intervalMs={defaultRefreshMs}
      format={compact}
      isCount
    />
  )
}
