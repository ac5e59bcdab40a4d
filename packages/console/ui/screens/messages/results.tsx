// The result of a message search. "Load more" continues at the server's cursor.

import { useEffect, useState } from 'preact/hooks'
import type { Message, Messages } from '../../../src/api/messages.ts'
import { Button } from '../../components/button.tsx'
import { Icon } from '../../components/icon.tsx'
import { Empty, ErrorNotice, Loading, Warning } from '../../components/states.tsx'
import { apiUrl, asError, request, revision, withKey } from '../../lib/api.ts'
import { bytes, count, plural } from '../../lib/format.ts'
import type { Query } from '../../lib/route.ts'
import { HeldBackNotice, MessageTable } from './message-table.tsx'

/**
 * The maximum number of rows kept. Beyond it, "Load more" drops the rows that were loaded first.
 */
const maxRows = 500

interface Found extends Messages {
  /** The number of messages loaded so far, including those dropped from the page. */
  readonly total: number
}

function append(found: Found | undefined, next: Messages): Found {
  if (found === undefined) return { ...next, total: next.items.length }
  const items: readonly Message[] = [...found.items, ...next.items].slice(-maxRows)
  const scanned = {
    records: found.scanned.records + next.scanned.records,
    bytes: found.scanned.bytes + next.scanned.bytes,
  }
  const warnings = [...new Set([...found.warnings, ...next.warnings])]
  return { ...found, ...next, items, scanned, warnings, total: found.total + next.items.length }
}

function useSearch(topic: string, query: Query) {
  const [state, setState] = useState<{ found?: Found | undefined; error?: Error; isBusy?: true }>(
    {},
  )
  /**
   * Specifies what to load: the page of results that follows `after`, or a new search if `after` is
   * unset. Every `setWanted` call with a new object starts a load.
   */
  const [wanted, setWanted] = useState<{ after?: Found | undefined }>({})
  useEffect(() => revision.subscribe(() => setWanted({})), [])
  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    const url = apiUrl(`topics/${topic}/messages`, { ...query, cursor: wanted.after?.cursor ?? '' })
    setState(({ found }) => ({ found, isBusy: true }))
    request<Messages>('GET', url, { signal }).then(
      next => signal.aborted || setState({ found: append(wanted.after, next) }),
      caught => signal.aborted || setState(({ found }) => ({ found, error: asError(caught) })),
    )
    return () => controller.abort()
  }, [wanted])
  const loadMore = (): void => setWanted({ after: state.found })
  return { ...state, loadMore, reload: () => setWanted({}) }
}

interface ResultsProps {
  topic: string
  /** Must not change. To run a different query, remount the component with a new `key`. */
  query: Query
  isFiltered: boolean
}

export function Results({ topic, query, isFiltered }: ResultsProps) {
  const { found, error, isBusy = false, loadMore, reload } = useSearch(topic, query)
  const problem = error && <ErrorNotice error={error} onRetry={reload} />
  if (found === undefined) return problem ?? <Loading />
  const { items, total, scanned, cursor, stoppedBy, warnings } = found
  const isOverBudget = stoppedBy === 'bytes' || stoppedBy === 'time'
  return (
    <>
      {problem}
      <HeldBackNotice text={found.heldBack} />
      {warnings.map(warning => (
        <Warning key={warning} text={warning} />
      ))}
      {items.length > 0 ? (
        <MessageTable topic={topic} messages={items} />
      ) : (
        <NoMessages isFiltered={isFiltered} hasMore={cursor !== null} />
      )}
      <div class="pager row small muted">
        <span role="status">
          {plural(total, 'message')}
          {total > items.length && `, of which the last ${count(items.length)} are shown`}
          {isFiltered &&
            `; searched ${plural(scanned.records, 'record')} (${bytes(scanned.bytes)})`}
          {isOverBudget &&
            `. The search stopped at its ${stoppedBy === 'time' ? 'time' : 'size'} limit.`}
        </span>
        <Button look="compact push" icon="refresh" onClick={reload}>
          Refresh
        </Button>
        {(total > 0 || cursor !== null) && <ExportLink topic={topic} query={query} />}
        {cursor !== null && (
          <Button look="compact" onClick={() => isBusy || loadMore()}>
            {isBusy ? 'Loading…' : isOverBudget ? 'Continue search' : 'Load more'}
          </Button>
        )}
      </div>
    </>
  )
}

function ExportLink({ topic, query }: Omit<ResultsProps, 'isFiltered'>) {
  return (
    <a
      class="button compact"
      href={withKey(apiUrl(`topics/${topic}/export`, query))}
      title="Download all results of this search as JSON Lines, up to 100,000"
      download
    >
      <Icon name="download" />
      Export
    </a>
  )
}

function NoMessages({ isFiltered, hasMore }: { isFiltered: boolean; hasMore: boolean }) {
  if (hasMore)
    return <Empty title="Nothing found so far">Continue the search to read further.</Empty>
  if (isFiltered)
    return <Empty title="No matching messages">Change the search, or remove a filter.</Empty>
  return (
    <Empty title="No messages">
      Produce a message, choose another start position or partition, or open the live tail.
    </Empty>
  )
}
