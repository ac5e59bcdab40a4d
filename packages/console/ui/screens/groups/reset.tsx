// Resets a group's offsets in two steps: shows a preview, then applies exactly the previewed
// offsets.

import { useId, useState } from 'preact/hooks'
import type {
  PartitionReset,
  ResetPreview,
  ResetPreviewQuery,
  ResetRequest,
} from '../../../src/api/groups.ts'
import { Button } from '../../components/button.tsx'
import { Input, Select, TimeInput } from '../../components/fields.tsx'
import { PreviewedDialog, PreviewTable } from '../../components/previewed.tsx'
import { Notice } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { apiUrl, change, request } from '../../lib/api.ts'
import { numbersOf, textOf } from '../../lib/form-values.ts'
import { count, dash, plural } from '../../lib/format.ts'
import type { GroupDialogProps } from './delete.tsx'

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
    partitions: numbersOf(textOf(form, 'partitions'), 'Partitions').join(),
    to,
    value: to === 'time' ? `${new Date(value).getTime()}` : value,
  } satisfies ResetPreviewQuery
}

export function ResetDialog({ group: { groupId }, shown }: GroupDialogProps) {
  const [target, setTarget] = useState<Target>('earliest')
  const listId = useId()
  const load = async (form: FormData) => {
    const query = queryOf(groupId, target, form)
    const preview = await request<ResetPreview>('GET', apiUrl('group/reset-preview', query))
    return { ...preview, topic: query.topic }
  }
  const apply = async (preview: ResetPreview & { topic: string }): Promise<string> => {
    const partitions = preview.partitions.map(({ partition, offset }) => ({ partition, offset }))
    const body: ResetRequest = { groupId, topic: preview.topic, partitions }
    await change('POST', apiUrl('group/reset'), body)
    return `Reset the offsets of ${plural(partitions.length, 'partition')}`
  }
  return (
    <PreviewedDialog
      title="Reset offsets"
      action="Reset offsets"
      load={load}
      show={(preview, discard) => <Preview preview={preview} onDiscard={discard} />}
      canApply={preview => preview.members === 0}
      apply={apply}
    >
      <div class="fields">
        <Input
          label="Topic"
          name="topic"
          list={listId}
          required
          defaultValue={shown[0]?.topic ?? ''}
        />
        <Input label="Partitions" name="partitions" placeholder="All, or 0, 3, 7" />
        <Select label="Reset to" options={targets} value={target} onChange={setTarget} />
        {target === 'time' && <TimeInput name="value" />}
        {target === 'offset' && <Input label="Offset" name="value" pattern="[0-9]+" required />}
      </div>
      <datalist id={listId}>
        {shown.map(({ topic }) => (
          <option key={topic} value={topic} />
        ))}
      </datalist>
    </PreviewedDialog>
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
      <PreviewTable columns={columns} rows={partitions} />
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
