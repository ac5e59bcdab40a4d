// A dialog in two steps: the form is first turned into a preview, and submitting it again applies
// exactly what was previewed. Editing the form discards the preview.

import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { session } from '../lib/api.ts'
import { plural } from '../lib/format.ts'
import { Dialog, stayOpen } from './dialog.tsx'
import { Table, type TableProps } from './table.tsx'

interface PreviewedProps<P> {
  title: string
  action: string
  load: (form: FormData) => Promise<P>
  /** Shows the preview. `discard` returns to the first step. */
  show: (preview: P, discard: () => void) => ComponentChildren
  canApply: (preview: P) => boolean
  /** Resolves with the text of the toast. */
  apply: (preview: P, form: FormData) => Promise<string>
  /** The fields of the form. */
  children: ComponentChildren
}

export function PreviewedDialog<P>(props: PreviewedProps<P>) {
  const { title, action, load, show, canApply, apply, children } = props
  const [preview, setPreview] = useState<P | undefined>(undefined)
  const edits = useRef(0)
  const shown = useRef<HTMLDivElement>(null)
  // The focus leaves the submit button, so that a second Enter does not confirm the preview unread.
  useLayoutEffect(() => shown.current?.focus(), [preview])
  const discard = (): void => {
    edits.current += 1
    setPreview(undefined)
  }
  const submit = async (form: FormData): Promise<string | typeof stayOpen> => {
    if (preview !== undefined) return await apply(preview, form)
    const editsBefore = edits.current
    const result = await load(form)
    if (edits.current === editsBefore) setPreview(result)
    return stayOpen
  }
  return (
    <Dialog
      title={title}
      action={preview === undefined ? 'Preview' : action}
      isDestructive={preview !== undefined}
      isWide
      canSubmit={preview === undefined || (canApply(preview) && !session.value?.isReadOnly)}
      onSubmit={submit}
    >
      {/* biome-ignore lint/a11y/noStaticElementInteractions: it only hears its fields' events */}
      <div
        class="stack"
        onInput={discard}
        onKeyDown={event => {
          if (preview !== undefined && event.key === 'Enter') event.preventDefault()
        }}
      >
        {children}
      </div>
      {preview === undefined ? (
        <p class="muted">Nothing changes until you have seen the preview and confirmed it.</p>
      ) : (
        <div ref={shown} class="stack" tabIndex={-1}>
          {show(preview, discard)}
        </div>
      )}
    </Dialog>
  )
}

/** The maximum number of partitions listed in a preview. Its totals include all partitions. */
const maxRows = 200

export function PreviewTable<T extends { readonly partition: number }>(props: {
  columns: TableProps<T>['columns']
  rows: readonly T[]
}) {
  const { columns, rows } = props
  return (
    <>
      <div class="card">
        <Table
          label="Preview"
          columns={columns}
          rows={rows.slice(0, maxRows)}
          rowKey={({ partition }) => `${partition}`}
        />
      </div>
      {rows.length > maxRows && (
        <p class="muted small">And {plural(rows.length - maxRows, 'more partition')}.</p>
      )}
    </>
  )
}
