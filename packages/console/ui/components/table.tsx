// A table whose sort order and expanded row are in the URL.

import { type ComponentChildren, Fragment } from 'preact'
import { withQuery } from '../lib/route.ts'
import { setQuery, useRoute } from '../lib/router.ts'
import { Button } from './button.tsx'
import { Icon } from './icon.tsx'

export interface Column<T> {
  readonly title: string
  /** The cell's CSS class, such as `number`, `fill` or `actions`. */
  readonly look?: string
  /** The value of the `sort` parameter that makes the server sort by this column. */
  readonly sort?: string
  readonly cell: (row: T) => ComponentChildren
}

/** The column of a row's buttons, whose heading only screen readers get. */
export function actionsColumn<T>(cell: Column<T>['cell']): Column<T> {
  return { title: 'Actions', look: 'actions', cell }
}

export interface TableProps<T> {
  label: string
  columns: readonly Column<T>[]
  rowKey: (row: T) => string
  /** The content of an expanded row. */
  detail?: (row: T) => ComponentChildren
  /**
   * The sort order that the server uses if the URL has none. Default: the first sortable column.
   */
  defaultSort?: string
}

export function Table<T>(props: TableProps<T> & { rows: readonly T[]; isBusy?: boolean }) {
  const { label, columns, rows, rowKey, detail, isBusy } = props
  const { query } = useRoute()
  const sort = query.get('sort') ?? props.defaultSort ?? columns.find(each => each.sort)?.sort
  return (
    <div class="table-scroll">
      <table class="table" aria-label={label} aria-busy={isBusy}>
        <thead>
          <tr>
            {detail && (
              <th scope="col" class="toggle">
                <span class="visually-hidden">Details</span>
              </th>
            )}
            {columns.map(column => (
              <Heading key={column.title} column={column} sort={sort} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(row => {
            const key = rowKey(row)
            const isOpen = query.get('open') === key
            return (
              <Fragment key={key}>
                <tr>
                  {detail && <Toggle rowKey={key} isOpen={isOpen} />}
                  {columns.map(({ title, look, cell }) => (
                    <td key={title} class={look}>
                      {cell(row)}
                    </td>
                  ))}
                </tr>
                {detail && isOpen && (
                  <tr class="detail">
                    <td colSpan={columns.length + 1}>{detail(row)}</td>
                  </tr>
                )}
              </Fragment>
            )
          })}
        </tbody>
      </table>
    </div>
  )
}

function Toggle({ rowKey, isOpen }: { rowKey: string; isOpen: boolean }) {
  return (
    <td class="toggle">
      <Button
        look="quiet compact"
        icon={isOpen ? 'down' : 'right'}
        label={`Details of ${rowKey}`}
        isExpanded={isOpen}
        onClick={() => setQuery({ open: isOpen ? undefined : rowKey })}
      />
    </td>
  )
}

function Heading<T>({ column, sort }: { column: Column<T>; sort: string | undefined }) {
  const route = useRoute()
  const { title, look, sort: key } = column
  if (key === undefined) {
    return (
      <th scope="col" class={look}>
        {look === 'actions' ? <span class="visually-hidden">{title}</span> : title}
      </th>
    )
  }
  const order = sort === key ? 'ascending' : sort === `-${key}` ? 'descending' : undefined
  // Numeric columns sort in descending order first, because the largest values matter most.
  const isNextDescending = order === undefined ? look?.startsWith('number') : order === 'ascending'
  return (
    <th scope="col" class={look} aria-sort={order}>
      <a href={withQuery(route, { sort: isNextDescending ? `-${key}` : key, page: undefined })}>
        {title}
        {order && <Icon name={order === 'ascending' ? 'up' : 'down'} />}
      </a>
    </th>
  )
}
