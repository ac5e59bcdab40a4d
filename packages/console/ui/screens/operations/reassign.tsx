// Starts a reassignment in two steps: shows the planned moves, then starts exactly those.

import { useState } from 'preact/hooks'
import type {
  Move,
  ReassignmentPlan,
  StartReassignmentRequest,
} from '../../../src/api/operations.ts'
import type { Overview } from '../../../src/api/overview.ts'
import { RowButton } from '../../components/change-button.tsx'
import { Input, Select } from '../../components/fields.tsx'
import { PreviewedDialog, PreviewTable } from '../../components/previewed.tsx'
import { Notice } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { apiUrl, change, request } from '../../lib/api.ts'
import { numbersOf, textOf } from '../../lib/form-values.ts'
import { bytes, plural, sentence } from '../../lib/format.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'

const placements = { spread: 'Spread over the brokers', exact: 'Exactly these replicas' }

const hints = {
  spread: 'Each partition keeps its number of replicas, in as many zones as possible.',
  exact: 'The first broker is the preferred leader.',
}

interface Placed {
  topic: string
  partition: number
  replicas: readonly number[]
}

export function MoveButton(placed: Placed) {
  return (
    <RowButton
      verb="Move"
      of={`${placed.topic}-${placed.partition}`}
      dialog={<ReassignDialog {...placed} />}
    />
  )
}

type Plan = ReassignmentPlan & { readonly topic: string }

async function load(form: FormData): Promise<Plan> {
  const query = {
    topic: textOf(form, 'topic').trim(),
    partitions: numbersOf(textOf(form, 'partitions'), 'Partitions').join(),
    brokers: numbersOf(textOf(form, 'brokers'), 'Brokers').join(),
    placement: textOf(form, 'placement'),
  }
  const url = apiUrl('operations/reassignments/plan', query)
  return { ...(await request<ReassignmentPlan>('GET', url)), topic: query.topic }
}

async function start({ topic, moves }: Plan): Promise<string> {
  const body: StartReassignmentRequest = { topic, moves }
  await change('POST', apiUrl('operations/reassignments'), body)
  return `Started moving ${plural(moves.length, 'partition')} of ${topic}`
}

export function ReassignDialog({ topic = '', partition, replicas }: Partial<Placed>) {
  const [placement, setPlacement] = useState<keyof typeof placements>(replicas ? 'exact' : 'spread')
  const zones = useApi<Overview>(apiUrl('overview'), 0).data?.zones ?? []
  const known = zones.map(({ name, brokers }) => {
    const ids = brokers.map(({ brokerId, state }) =>
      state === 'up' ? brokerId : `${brokerId} (${state})`,
    )
    return `${ids.join(', ')}${name === null ? '' : ` in ${visible(name)}`}`
  })
  return (
    <PreviewedDialog
      title="Reassign partitions"
      action="Start reassignment"
      load={load}
      show={plan => <Preview plan={plan} />}
      canApply={plan => plan.moves.length > 0}
      apply={start}
    >
      <div class="fields">
        <Input label="Topic" name="topic" required defaultValue={topic} />
        <Input
          label="Partitions"
          name="partitions"
          placeholder="All, or 0, 3, 7"
          defaultValue={`${partition ?? ''}`}
        />
      </div>
      <div class="fields">
        <Select
          label="Placement"
          name="placement"
          options={placements}
          value={placement}
          onChange={setPlacement}
          hint={hints[placement]}
        />
        <Input
          label="Brokers"
          name="brokers"
          required
          defaultValue={replicas?.join(', ') ?? ''}
          hint={
            known.length === 0 ? 'Ids, separated by commas.' : `Broker ids: ${known.join('; ')}.`
          }
        />
      </div>
    </PreviewedDialog>
  )
}

const columns: readonly Column<Move>[] = [
  { title: 'Partition', cell: ({ partition }) => partition },
  { title: 'Replicas now', cell: ({ before }) => before.join(', ') },
  { title: 'New replicas', cell: ({ replicas }) => replicas.join(', ') },
  { title: 'To copy', look: 'number', cell: ({ copyBytes }) => bytes(copyBytes) },
]

function Preview({ plan: { moves, warnings } }: { plan: ReassignmentPlan }) {
  if (moves.length === 0) return <Notice tone="info">No partition has to move.</Notice>
  const total = moves.reduce((sum, { copyBytes }) => sum + (copyBytes ?? Number.NaN), 0)
  return (
    <>
      {warnings.map(warning => (
        <Notice key={warning} tone="warn">
          {sentence(warning)}
        </Notice>
      ))}
      {total !== 0 && (
        <Notice tone="info">
          The brokers copy {Number.isNaN(total) ? 'the partitions' : bytes(total)} at full speed. To
          limit the rate, use <code>klamm reassign move --throttle</code>.
        </Notice>
      )}
      <PreviewTable columns={columns} rows={moves} />
    </>
  )
}
