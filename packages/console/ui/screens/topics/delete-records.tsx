// Deletes a topic's oldest records in two steps: shows a preview, then deletes up to exactly the
// previewed offsets.

import { useState } from 'preact/hooks'
import type { PartitionDeletion, RecordsDeletion } from '../../../src/api/topics.ts'
import { Dialog } from '../../components/dialog.tsx'
import { Input, Select, TimeInput } from '../../components/fields.tsx'
import { PreviewedDialog, PreviewTable } from '../../components/previewed.tsx'
import { Notice } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { apiUrl, change, request } from '../../lib/api.ts'
import { numbersOf, textOf } from '../../lib/form-values.ts'
import { count, plural } from '../../lib/format.ts'
import type { Shown } from './shown.ts'

const limits = { end: 'All records', time: 'Before a time', offset: 'Before an offset' }

const columns: readonly Column<PartitionDeletion>[] = [
  { title: 'Partition', cell: ({ partition }) => partition },
  { title: 'New start offset', look: 'number', cell: ({ offset }) => count(offset) },
  { title: 'Deleted', look: 'number', cell: ({ deleted }) => count(deleted) },
  { title: 'Kept', look: 'number', cell: ({ kept }) => count(kept) },
]

interface Deletion extends RecordsDeletion {
  /** The number of partitions that end before the offset that the user typed. */
  readonly shorter: number
}

interface Props {
  topic: string
  shown: Shown
}

export function DeleteRecordsDialog({ topic, shown }: Props) {
  if (!shown.isSearch && shown.partitions !== '')
    return <DeleteDialog topic={topic} shown={shown} />
  return (
    <Dialog title="Delete records" action="Preview" canSubmit={false} onSubmit={() => undefined}>
      <Notice tone="warn">
        Records cannot be deleted by a search or a filter, only from the start of a partition. Clear
        the search and the filters first.
      </Notice>
    </Dialog>
  )
}

function DeleteDialog({ topic, shown }: Props) {
  const [before, setBefore] = useState<keyof typeof limits>('end')
  const path = `topics/${topic}/delete-records`
  const load = async (form: FormData): Promise<Deletion> => {
    const text = textOf(form, 'value')
    const value = before === 'time' ? new Date(text).getTime() : text
    const partitions = numbersOf(textOf(form, 'partitions'), 'Partitions').join()
    const url = apiUrl(path, { before, value, partitions })
    const preview = await request<RecordsDeletion>('GET', url)
    const trimmed = preview.partitions.filter(each => each.deleted > 0)
    const shorter = trimmed.filter(
      each => before === 'offset' && Number(each.offset) < Number(text),
    )
    return { partitions: trimmed, shorter: shorter.length }
  }
  const apply = async ({ partitions }: Deletion, form: FormData) => {
    if (textOf(form, 'name') !== topic) throw new Error(`Type ${topic} to delete the records.`)
    await change('POST', apiUrl(path), { partitions })
    return `Deleted records in ${plural(partitions.length, 'partition')} of ${topic}`
  }
  return (
    <PreviewedDialog
      title="Delete records"
      action="Delete records"
      load={load}
      show={deletion => <Preview {...deletion} />}
      canApply={({ partitions }) => partitions.length > 0}
      apply={apply}
    >
      <div class="fields">
        <Select label="Delete" options={limits} value={before} onChange={setBefore} />
        {before === 'time' && <TimeInput name="value" />}
        {before === 'offset' && <Input label="Offset" name="value" pattern="[0-9]+" required />}
        <Input
          label="Partitions"
          name="partitions"
          placeholder="All, or 0, 3, 7"
          defaultValue={shown.partitions ?? ''}
        />
      </div>
    </PreviewedDialog>
  )
}

function Preview({ partitions, shorter }: Deletion) {
  if (partitions.length === 0) return <Notice tone="info">There are no such records.</Notice>
  const total = partitions.reduce((sum, { deleted }) => sum + deleted, 0)
  return (
    <>
      {shorter > 0 && (
        <Notice tone="warn">
          The offset is past the end of {plural(shorter, 'partition')}, which would lose all
          records.
        </Notice>
      )}
      <Notice tone="warn">
        This deletes up to {plural(total, 'record')}, even those that a group has not read. It
        cannot be undone.
      </Notice>
      <PreviewTable columns={columns} rows={partitions} />
      <Input label="Type the topic's name to confirm" name="name" required />
    </>
  )
}
