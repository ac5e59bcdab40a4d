// The charts of a queue's jobs by name, from the history that the brokers keep.

import type {
  JobFigures,
  QueueStatistics,
  StatisticsResponse,
} from '../../../src/api/queue-statistics.ts'
import { Chart } from '../../components/chart.tsx'
import { Select } from '../../components/fields.tsx'
import { Card, EmptyCard } from '../../components/layout.tsx'
import { Loaded } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { compact, count, dateTime, duration } from '../../lib/format.ts'
import { choiceOf, withQuery } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'

type Named = QueueStatistics['names'][number]

const spans = { hour: 'Last hour', day: 'Last day', week: 'Last week' }

/** As many as there are colors. */
const maxLines = 6

/** The brokers count the names that they do not tell apart under this one. */
const otherNames = '(other)'

const counts = [
  ['added', 'Added', 'Jobs added'],
  ['completed', 'Completed', 'Jobs completed'],
  ['failed', 'Failed', 'Attempts that failed'],
  ['dead', 'Died', 'Jobs that failed for good'],
] as const

const durations = [
  ['waitingMs', 'Waiting time', 'From when a job is due until a worker takes it'],
  ['runningMs', 'Running time', 'From then until it completes, fails or is suspended'],
] as const

export function QueueCharts({ queue }: { queue: string }) {
  const route = useRoute()
  const span = choiceOf(route, 'span', ['hour', 'day', 'week'])
  const resource = useApi<StatisticsResponse>(queueUrl(queue, '/statistics', { span }))
  const names = resource.data?.statistics?.names ?? []
  const chosenName = nameIn(route.query.get('jobName'))
  const chosen = names.find(({ name }) => name === chosenName)
  const choices = new Set([...names.map(({ name }) => name), chosenName])
  return (
    <>
      <div class="row chart-choices">
        <Select label="Period" options={spans} value={span} onChange={span => setQuery({ span })} />
        <Select
          label="Job name"
          options={[
            ['', 'All names'],
            ...[...choices]
              .filter(name => name !== undefined)
              .map(name => [JSON.stringify(name), labelOf(name)] as const),
          ]}
          value={chosenName === undefined ? '' : JSON.stringify(chosenName)}
          onChange={jobName => setQuery({ jobName: jobName || undefined })}
        />
      </div>
      <Loaded from={resource}>
        {({ statistics }) =>
          statistics?.all.points.some(point => point !== null) ? (
            <>
              {chosenName !== undefined && chosen === undefined ? (
                <EmptyCard title="No figures for this name">
                  It has had no job in this period, or is counted under {otherNames}.
                </EmptyCard>
              ) : (
                <Charts statistics={statistics} chosen={chosen} />
              )}
              {names.length > 0 && <Names names={names} />}
            </>
          ) : (
            <EmptyCard title="No figures yet">The charts begin with the next job.</EmptyCard>
          )
        }
      </Loaded>
    </>
  )
}

/** A job's name may be empty, so the URL has it as JSON. */
function nameIn(json: string | null): string | undefined {
  try {
    const name: unknown = JSON.parse(json ?? '')
    return typeof name === 'string' ? name : undefined
  } catch {
    return undefined
  }
}

function Charts({
  statistics,
  chosen,
}: {
  statistics: QueueStatistics
  chosen?: Named | undefined
}) {
  const { times, intervalMs, all, names } = statistics
  const { total, points } = chosen ?? all
  const timeText = (ms: number): string => dateTime(ms).slice(intervalMs > 3_600_000 ? 5 : 11, 16)
  const shared = { times, intervalMs, timeText, blank: 'Nothing was measured in this period.' }
  const per = intervalMs === 60_000 ? 'minute' : duration(intervalMs)
  const shown = chosen ? [chosen] : names.length > 0 ? names : [{ name: 'all names', ...all }]
  return (
    <div class="columns charts">
      {counts.map(([field, title, description]) => (
        <Chart
          key={field}
          {...shared}
          title={title}
          description={`${description}, per ${per}. The last dot is the count so far.`}
          lines={countLines(shown, field)}
          format={compact}
          isCount
          isLastOpen
        />
      ))}
      {durations.map(([field, title, description]) => (
        <Chart
          key={field}
          {...shared}
          title={title}
          description={description}
          lines={(['p50', 'p99'] as const).map(label => ({
            label,
            values: points.map(point => point?.[field]?.[label] ?? null),
            overall: total[field]?.[label] ?? null,
          }))}
          format={duration}
        />
      ))}
    </div>
  )
}

/** A line for each of the names with the highest count, and one for the rest. */
function countLines(names: readonly Named[], field: (typeof counts)[number][0]) {
  const rank = ({ name, total }: Named): number => (name === otherNames ? -1 : total[field])
  const ownLines = names.length > maxLines ? maxLines - 1 : maxLines
  const highest = [...names].sort((a, b) => rank(b) - rank(a)).slice(0, ownLines)
  // In the order of `names`, so that charts of the same names have the same colors.
  const own = names.filter(each => highest.includes(each))
  const groups = [...own.map(each => [each]), names.filter(each => !own.includes(each))]
  return groups.flatMap(group => {
    const sum = (of: (each: Named) => JobFigures | null | undefined): number =>
      group.reduce((total, each) => total + (of(each)?.[field] ?? 0), 0)
    const [first, second] = group
    if (first === undefined) return []
    return {
      label: second === undefined ? labelOf(first.name) : 'all others',
      values: first.points.map((point, i) => point && sum(each => each.points[i])),
      overall: sum(each => each.total),
    }
  })
}

function Names({ names }: { names: readonly Named[] }) {
  const route = useRoute()
  const showCharts = (): void => scrollTo(0, 0)
  const others = names.some(({ name }) => name === otherNames) && (
    <span class="muted small">Names beyond 20 count as {otherNames}</span>
  )
  const columns: Column<Named>[] = [
    {
      title: 'Job name',
      look: 'name',
      cell: ({ name }) => (
        <a href={withQuery(route, { jobName: JSON.stringify(name) })} onClick={showCharts}>
          <Plain text={name.trim() === '' ? labelOf(name) : name} />
        </a>
      ),
    },
    ...counts.map(([field, title]): Column<Named> => {
      return { title, look: 'number', cell: ({ total }) => count(total[field]) }
    }),
    ...durations.flatMap(([field, title]) =>
      (['p50', 'p99'] as const).map((at): Column<Named> => {
        const cell = ({ total }: Named): string => duration(total[field]?.[at])
        return { title: title.replace('time', at), look: 'number', cell }
      }),
    ),
  ]
  return (
    <Card title="By job name" aside={others}>
      <Table label="Job names" columns={columns} rows={names} rowKey={({ name }) => name} />
    </Card>
  )
}

/** Not shortened: long names tend to differ only at their ends. */
function labelOf(name: string): string {
  if (name === '') return '(no name)'
  return visible(name.trim() === '' ? `"${name}"` : name, Number.POSITIVE_INFINITY)
}
