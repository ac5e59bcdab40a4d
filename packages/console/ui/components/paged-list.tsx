// A paginated list. The server does the searching, sorting and paging. The browser's URL stores the
// search text, the sort order and the current page.

import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import type { Page } from '../../src/api/common.ts'
import { apiUrl } from '../lib/api.ts'
import { count, plural } from '../lib/format.ts'
import { type Query, withQuery } from '../lib/route.ts'
import { navigate, setQuery, useRoute } from '../lib/router.ts'
import { type Resource, useApi } from '../lib/use-api.ts'
import { Button } from './button.tsx'
import { Icon } from './icon.tsx'
import { Card } from './layout.tsx'
import { Empty, Loaded } from './states.tsx'
import { Table, type TableProps } from './table.tsx'

/** How long typing must pause before the search is sent. */
const typingPauseMs = 200

export function usePage<P>(path: string, query: Query = {}, refreshMs?: number): Resource<P> {
  const { search, sort, page } = Object.fromEntries(useRoute().query)
  return useApi<P>(apiUrl(path, { ...query, search, sort: sort ?? query.sort, page }), refreshMs)
}

interface ListProps<T> extends TableProps<T> {
  from: Resource<Page<T>>
  searchLabel: string
  /** Shown if there are no items and no search. */
  empty: ComponentChildren
  /** Shown beside the search box. */
  children?: ComponentChildren
}

export function PagedList<T>({ from, searchLabel, empty, children, ...table }: ListProps<T>) {
  const hasSearch = useRoute().query.has('search')
  return (
    <SearchCard label={searchLabel} tools={children}>
      <Loaded from={from}>
        {page => {
          if (page.total === 0) return hasSearch ? <NoMatches /> : empty
          return (
            <>
              <Table {...table} rows={page.items} isBusy={from.isLoading} />
              <Pager page={page} />
            </>
          )
        }}
      </Loaded>
    </SearchCard>
  )
}

/** A card below a search box, with further controls beside the box. */
export function SearchCard(props: {
  label: string
  tools?: ComponentChildren
  children: ComponentChildren
}) {
  return (
    <Card>
      <div class="toolbar">
        <SearchBox label={props.label} />
        {props.tools}
      </div>
      {props.children}
    </Card>
  )
}

interface CursorListProps<T> extends TableProps<T> {
  from: Resource<{ readonly items: readonly T[]; readonly cursor: string | null }>
  noun: string
  empty: ComponentChildren
}

/** A list that the server pages with a cursor. */
export function CursorList<T>({ from, noun, empty, ...table }: CursorListProps<T>) {
  const isFirstPage = !useRoute().query.has('cursor')
  return (
    <Loaded from={from}>
      {({ items, cursor: next }) => (
        <>
          {items.length === 0 ? empty : <Table {...table} rows={items} />}
          {(items.length > 0 || next !== null || !isFirstPage) && (
            <CursorPager next={next}>{`${plural(items.length, noun)} on this page`}</CursorPager>
          )}
        </>
      )}
    </Loaded>
  )
}

export function NoMatches() {
  return <Empty title="No matches">Check the spelling, or clear the search.</Empty>
}

/** A text box that edits the URL's `search` parameter. Pressing `/` moves the focus to it. */
export function SearchBox({ label }: { label: string }) {
  const search = useRoute().query.get('search') ?? ''
  const input = useRef<HTMLInputElement>(null)
  const timer = useRef<number | undefined>(undefined)
  useLayoutEffect(() => {
    if (input.current !== null && input.current.value !== search) input.current.value = search
  }, [search])
  useEffect(() => () => clearTimeout(timer.current), [])
  const onInput = (): void => {
    clearTimeout(timer.current)
    const apply = (): void =>
      setQuery({ search: input.current?.value, page: undefined, cursor: undefined })
    timer.current = setTimeout(apply, typingPauseMs)
  }
  return (
    <div class="search">
      <Icon name="search" />
      <input
        ref={input}
        class="input"
        type="search"
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={label}
        spellcheck={false}
        onInput={onInput}
      />
    </div>
  )
}

function Pager({ page: { items, total, page, pageSize, unsorted } }: { page: Page<unknown> }) {
  const route = useRoute()
  const first = (page - 1) * pageSize + 1
  const pages = Math.ceil(total / pageSize)
  const step = (to: number, label: string, icon: 'left' | 'right') => (
    <Button
      look="compact"
      icon={icon}
      label={label}
      disabled={to < 1 || to > pages}
      onClick={() => navigate(withQuery(route, { page: to === 1 ? undefined : to }))}
    />
  )
  return (
    <nav class="pager row small muted" aria-label="Pages">
      <span role="status">
        {count(first)}–{count(first + items.length - 1)} of {count(total)}
      </span>
      {unsorted !== undefined && (
        <span class="toned warn">
          {count(unsorted)} with an unknown value {unsorted === 1 ? 'is' : 'are'} listed last
        </span>
      )}
      {pages > 1 && (
        <span class="row push">
          Page {count(page)} of {count(pages)}
          {step(page - 1, 'Previous page', 'left')}
          {step(page + 1, 'Next page', 'right')}
        </span>
      )}
    </nav>
  )
}

/**
 * Pages through a list that has a cursor instead of page numbers. A cursor only leads forward, so
 * the cursors of the pages that were passed are remembered.
 */
export function CursorPager({ next, children }: { next: string | null; children: string }) {
  const route = useRoute()
  const cursor = route.query.get('cursor') ?? undefined
  const go = (to: string | undefined): void =>
    navigate(withQuery(route, { cursor: to, open: undefined }))
  const forward = (): void => {
    if (next === null) return
    previousCursors.set(next, cursor)
    go(next)
  }
  return (
    <nav class="pager row small muted" aria-label="Pages">
      <span role="status">{children}</span>
      {(cursor !== undefined || next !== null) && (
        <span class="row push">
          <Button look="compact" disabled={cursor === undefined} onClick={() => go(undefined)}>
            First page
          </Button>
          <Button
            look="compact"
            icon="left"
            label="Previous page"
            disabled={cursor === undefined || !previousCursors.has(cursor)}
            onClick={() => go(previousCursors.get(cursor ?? ''))}
          />
          <Button
            look="compact"
            icon="right"
            label="Next page"
            disabled={next === null}
            onClick={forward}
          />
        </span>
      )}
    </nav>
  )
}

const previousCursors = new Map<string, string | undefined>()
