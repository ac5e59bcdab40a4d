// Client quotas, and the dialogs that set and delete them.

import { useState } from 'preact/hooks'
import type { Page } from '../../../src/api/common.ts'
import type { AlterQuotaRequest, Quota, QuotaEntity } from '../../../src/api/quotas.ts'
import { ChangeButton, RowButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Input, Select } from '../../components/fields.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Empty } from '../../components/states.tsx'
import { actionsColumn, type Column } from '../../components/table.tsx'
import { Plain, Strong } from '../../components/text.tsx'
import { apiUrl, change } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { bytes, dash } from '../../lib/format.ts'
import { visible } from '../../lib/visible.ts'

const parts = { user: 'user', clientId: 'client id', ip: 'IP address' } as const

const labels = { user: 'User', clientId: 'Client id', ip: 'IP address' } as const

const kinds = {
  user: 'A user',
  clientId: 'A client id',
  'user clientId': 'A user with a client id',
  ip: 'An IP address',
}

const perSecond = (value: number): string => `${value}/s`
const byteRate = (value: number): string => `${bytes(value)}/s`

const limits = [
  { name: 'producer_byte_rate', title: 'Produce', unit: 'Bytes per second', show: byteRate },
  { name: 'consumer_byte_rate', title: 'Consume', unit: 'Bytes per second', show: byteRate },
  {
    name: 'request_percentage',
    title: 'Request time',
    unit: 'Percent of one thread',
    show: (value: number) => `${value}%`,
  },
  {
    name: 'controller_mutation_rate',
    title: 'Mutations',
    unit: 'Partitions created or deleted per second',
    show: perSecond,
  },
  {
    name: 'connection_creation_rate',
    title: 'Connections',
    unit: 'New connections per second',
    show: perSecond,
  },
]

function describe(entity: QuotaEntity): string {
  const named = (Object.keys(parts) as (keyof QuotaEntity)[]).flatMap(part => {
    const name = entity[part]
    if (name === undefined) return []
    if (name === null) return `default ${parts[part]}`
    // A pasted space makes the quota apply to nobody, so it must show.
    return `${parts[part]} ${/^$|^\s|\s$/.test(name) ? `"${name}"` : name}`
  })
  return named.join(', ')
}

const columns: readonly Column<Quota>[] = [
  {
    title: 'Applies to',
    sort: 'entity',
    look: 'name',
    cell: ({ entity }) => <Plain text={describe(entity)} maxLength={160} />,
  },
  ...limits.map(({ name, title, show }) => ({
    title,
    look: 'number',
    cell: (quota: Quota) => (quota.limits[name] === undefined ? dash : show(quota.limits[name])),
  })),
  actionsColumn(quota => (
    <>
      <RowButton
        verb="Edit"
        of={`the quota of ${visible(describe(quota.entity))}`}
        dialog={<QuotaDialog quota={quota} />}
      />
      <RowButton
        verb="Delete"
        of={`the quota of ${visible(describe(quota.entity))}`}
        isDanger
        dialog={<DeleteQuotaDialog quota={quota} />}
      />
    </>
  )),
]

export function QuotasTab() {
  return (
    <PagedList
      from={usePage<Page<Quota>>('quotas')}
      label="Quotas"
      searchLabel="Search quotas"
      columns={columns}
      rowKey={({ entity }) => JSON.stringify(entity)}
      empty={
        <Empty title="No quotas">
          A quota slows down a user or a client that exceeds it. Each broker applies it separately.
        </Empty>
      }
    >
      <ChangeButton look="push" icon="plus" dialog={<QuotaDialog />}>
        Add quota
      </ChangeButton>
    </PagedList>
  )
}

function limitsFor(isIp: boolean): typeof limits {
  return limits.filter(({ name }) => (name === 'connection_creation_rate') === isIp)
}

function alter(body: AlterQuotaRequest): Promise<unknown> {
  return change('PATCH', apiUrl('quotas'), body)
}

/** Adds a quota or, if one is given, changes it. */
function QuotaDialog({ quota }: { quota?: Quota }) {
  const [kind, setKind] = useState<keyof typeof kinds>('user')
  const named = quota ? [] : (kind.split(' ') as (keyof QuotaEntity)[])
  const shown = limitsFor(quota ? quota.entity.ip !== undefined : kind === 'ip')
  const save = async (form: FormData): Promise<string> => {
    const entity =
      quota?.entity ?? Object.fromEntries(named.map(part => [part, textOf(form, part) || null]))
    // Only edited fields are sent, because the others may be out of date.
    const values = shown
      .map(({ name }) => [name, textOf(form, name)] as const)
      .filter(([name, text]) => text !== `${quota?.limits[name] ?? ''}`)
      .map(([name, text]) => [name, text === '' ? null : Number(text)] as const)
    if (values.length === 0 && quota) return 'Nothing was changed'
    if (values.length === 0) throw new Error('Enter at least one limit.')
    await alter({ entity, limits: Object.fromEntries(values) })
    return `Saved the quota of ${describe(entity)}`
  }
  return (
    <Dialog
      title={quota ? <Plain text={`Quota of ${describe(quota.entity)}`} /> : 'Add quota'}
      action="Save"
      isWide
      onSubmit={save}
    >
      {!quota && (
        <div class="fields">
          <Select label="Applies to" options={kinds} value={kind} onChange={setKind} />
          {named.map(part => (
            <Input
              key={part}
              label={labels[part]}
              name={part}
              placeholder="Empty for the default"
            />
          ))}
        </div>
      )}
      <div class="fields pairs">
        {shown.map(({ name, title, unit }) => (
          <Input
            key={name}
            label={title}
            name={name}
            type="number"
            min={0}
            step="any"
            placeholder="No limit"
            defaultValue={`${quota?.limits[name] ?? ''}`}
            hint={`${unit}, on each broker (${name})`}
          />
        ))}
      </div>
    </Dialog>
  )
}

function DeleteQuotaDialog({ quota: { entity } }: { quota: Quota }) {
  const remove = async (): Promise<string> => {
    const all = limitsFor(entity.ip !== undefined)
    await alter({ entity, limits: Object.fromEntries(all.map(({ name }) => [name, null])) })
    return `Deleted the quota of ${describe(entity)}`
  }
  return (
    <Dialog title="Delete quota?" action="Delete" isDestructive onSubmit={remove}>
      <p>
        This removes all limits of <Strong text={describe(entity)} />. A less specific quota then
        applies, if there is one.
      </p>
    </Dialog>
  )
}
