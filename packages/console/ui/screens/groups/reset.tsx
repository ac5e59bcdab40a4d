// Resets a group's offsets in two steps: shows a preview, then applies exactly the previewed
// offsets.

import { useId, useRef, useState } from 'preact/hooks'
import type {
  GroupDetail,
  PartitionReset,
  ResetPreview,
  ResetPreviewQuery,
  ResetRequest,
} from '../../../src/api/groups.ts'
import { Button } from '../../components/button.tsx'
import { Dialog, stayOpen } from '../../components/dialog.tsx'
import { Input, Select } from '../../components/fields.tsx'
import { Notice } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { apiUrl, change, request, session } from '../../lib/api.ts'
import { partitionsOf, textOf } from '../../lib/form-values.ts'
import { count, dash, plural } from '../../lib/format.ts'

/** The maximum number of partitions listed in the preview. The totals include all partitions. */
const maxRows = 200

const targets = {
  earliest: 'Earliest offset',
  latest: 'Latest offset',
  time: 'A time',
  offset: 'An offset',
}

type Target = keyof typeof targets

function queryOf(groupId: string, to: Target, form: FormData) {
  const value = textOf(form, 'value')
  return {
    groupId,
    topic: textOf(form, 'topic').trim(),
    partitions: partitionsOf(textOf(form, 'partitions')).join(),
    to,
    value: to === 'time' ? `${new Date(value).getTime()}` : value,
  } satisfies ResetPreviewQuery
}

export function ResetDialog({ group: { groupId, topicLags } }: { group: GroupDetail }) {
  const [target, setTarget] = useState<Target>('earliest')
  const [preview, setPreview] = useState<(ResetPreview & { topic: string }) | undefined>(undefined)
  const edits = useRef(0)
  const listId = useId()
  const discard = (): void => {
    edits.current += 1
    setPreview(undefined)
  }
  const submit = async (form: FormData): Promise<string | typeof stayOpen> => {
    if (preview === undefined) {
      const editsBefore = edits.current
      const query = queryOf(groupId, target, form)
      const result = await request<ResetPreview>('GET', apiUrl('group/reset-preview', query))
      if (edits.current === editsBefore) setPreview({ ...result, topic: query.topic })
      return stayOpen
    }
    const partitions = preview.partitions.map(({ partition, offset }) => ({ partition, offset }))
    const body: ResetRequest = { groupId, topic: preview.topic, partitions }
    await change('POST', apiUrl('group/reset'), body)
    return `Reset the offsets of ${plural(partitions.length, 'partition')}`
  }
  return (
    <Dialog
      title="Reset offsets"
      action={preview ? 'Reset offsets' : 'Preview'}
      isDestructive={preview !== undefined}
      isWide
      canSubmit={preview === undefined || (preview.members === 0 && !session.value?.isReadOnly)}
      onInput={discard}
      onSubmit={submit}
    >
      <div class="fields">
        <Input
          label="Topic"
          name="topic"
          list={listId}
          required
          defaultValue={topicLags[0]?.topic ?? ''}
        />
        <Input label="Partitions" name="partitions" placeholder="All, or 0, 3, 7" />
        <Select label="Reset to" options={targets} value={target} onChange={setTarget} />
        {target === 'time' && (
          <Input label="Local time" name="value" type="datetime-local" step={1} required />
        )}
        {target === 'offset' && <Input label="Offset" name="value" pattern="[0-9]+" required />}
      </div>
      <datalist id={listId}>
        {topicLags.map(({ topic }) => (
          <option key={topic} value={topic} />
        ))}
      </datalist>
      {preview ? (
        <Preview preview={preview} onDiscard={discard} />
      ) : (
        <p class="muted">Nothing changes until you have seen the preview and confirmed it.</p>
      )}
    </Dialog>
  )
}

const columns: readonly Column<PartitionReset>[] = [
  { title: 'Partition', cell: ({ partition }) => partition },
  { title: 'Offset now', look: 'number', cell: ({ before }) => count(before) },
  { title: 'New offset', look: 'number', cell: ({ offset }) => count(offset) },
  {
    title: 'Effect',
    look: 'number',
    cell: ({ change }) => {
      if (change === null || change === 0) return change === 0 ? 'none' : dash
      return change > 0 ? `skips ${count(change)}` : `reads ${count(-change)} again`
    },
  },
  { title: 'New lag', look: 'number', cell: ({ lag }) => count(lag) },
]

function Preview({ preview, onDiscard }: { preview: ResetPreview; onDiscard: () => void }) {
  const { members, partitions } = preview
  const back = (
    <Button look="compact" onClick={onDiscard}>
      Back
    </Button>
  )
  return (
    <>
      {members > 0 ? (
        <Notice tone="bad" action={back}>
          The group has {plural(members, 'member')}. Stop its consumers, then preview again.
        </Notice>
      ) : (
        <Notice tone="warn">{describeEffect(partitions)}</Notice>
      )}
      <div class="card">
        <Table
          label="Preview"
          columns={columns}
          rows={partitions.slice(0, maxRows)}
          rowKey={({ partition }) => `${partition}`}
        />
      </div>
      {partitions.length > maxRows && (
        <p class="muted small">And {plural(partitions.length - maxRows, 'more partition')}.</p>
      )}
    </>
  )
}

function describeEffect(partitions: readonly PartitionReset[]): string {
  const total = (sign: number): number =>
    partitions.reduce((sum, { change }) => sum + Math.max(0, sign * (change ?? 0)), 0)
  const effects = [
    total(-1) > 0 && `read ${plural(total(-1), 'record')} again`,
    total(1) > 0 && `skip ${plural(total(1), 'record')}`,
  ].filter(effect => effect !== false)
  return `The group will ${effects.join(' and ') || 'continue at the offsets below'}.`
}
