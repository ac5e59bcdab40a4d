// A table of something from all queues, which says how many it covers and which it does not.

import type { ComponentChildren } from 'preact'
import type { AcrossQueues } from '../../../src/api/across-queues.ts'
import { NameLink } from '../../components/layout.tsx'
import { Loaded, Notice } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Plain } from '../../components/text.tsx'
import { apiUrl } from '../../lib/api.ts'
import { count, plural } from '../../lib/format.ts'
import type { Query } from '../../lib/route.ts'
import { useApi } from '../../lib/use-api.ts'

/** No further queues are read beyond this many rows. */
const maxRows = 1_000
const maxProblems = 5
/** Each refresh asks every queue. */
const refreshMs = 15_000

interface Props<T> {
  path: string
  query: Query
  label: string
  columns: readonly Column<T & { queue: string }>[]
  empty: ComponentChildren
}

export function AcrossQueuesTable<T extends { readonly id: string }>(props: Props<T>) {
  const { path, query, label, columns, empty } = props
  const next = ({ cursor, items }: AcrossQueues<T>): string | undefined =>
    cursor === null || items.length >= maxRows ? undefined : apiUrl(path, { ...query, cursor })
  const list = useApi<AcrossQueues<T>>(apiUrl(path, query), refreshMs, { next, merge })
  return (
    <Loaded from={list}>
      {all => (
        <>
          {all.items.length > 0 && (
            <Table
              label={label}
              columns={columns}
              rows={all.items}
              rowKey={({ queue, id }) => JSON.stringify([queue, id])}
              isBusy={list.isLoading}
            />
          )}
          {all.items.length === 0 && all.cursor === null && empty}
          {all.problems.length > 0 && <Problems problems={all.problems} />}
          <p class="pager small muted" role="status">
            {count(all.items.filter(({ id }) => id !== '').length)} found in{' '}
            {plural(all.queues, 'queue')}
            {all.cursor !== null && (next(all) ? ' so far…' : '. The other queues were not read.')}
          </p>
        </>
      )}
    </Loaded>
  )
}

function merge<T>(loaded: AcrossQueues<T>, part: AcrossQueues<T>): AcrossQueues<T> {
  return {
    items: [...loaded.items, ...part.items],
    queues: loaded.queues + part.queues,
    problems: [...loaded.problems, ...part.problems],
    cursor: part.cursor,
  }
}

function Problems({ problems }: Pick<AcrossQueues<unknown>, 'problems'>) {
  return (
    <Notice tone="warn">
      <strong>The result is incomplete for {plural(problems.length, 'queue')}.</strong>
      {problems.slice(0, maxProblems).map(({ queue, message }) => (
        <p key={queue}>
          <NameLink to="queues" name={queue} />: <Plain text={message} />
        </p>
      ))}
    </Notice>
  )
}
