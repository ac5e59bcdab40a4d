// The settings of a queue, each with its source, and the dialogs that change and reset one.

import type {
  Limits,
  QueueDetail,
  QueueSettings,
  Setting,
  SettingList,
  SettingRequest,
  SettingValue,
} from '../../../src/api/queues.ts'
import { ChangeButton, RowButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Input } from '../../components/fields.tsx'
import { Badge, Card, EmptyCard, Facts } from '../../components/layout.tsx'
import { Loaded } from '../../components/states.tsx'
import { actionsColumn, type Column, Table } from '../../components/table.tsx'
import { Plain, RowProblem } from '../../components/text.tsx'
import { change, queueUrl, request } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { bytes, count, duration, percent, plural } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useApi } from '../../lib/use-api.ts'
import * as forms from './setting-forms.ts'

export function Settings({ queue: { name, settings, store } }: { queue: QueueDetail }) {
  if (settings === null) {
    return (
      <EmptyCard title="The settings could not be read">
        See the notice above for the reason.
      </EmptyCard>
    )
  }
  const sizes = {
    'Size of the jobs': store?.bytes,
    'Size of the dead letters': store && (store.deadBytes ?? 0),
    'Results kept for flows': store && (store.keptResultBytes ?? 0),
  }
  const storage = [
    ...Object.entries(store === undefined ? {} : sizes).map(([of, n]) => [of, bytes(n)] as const),
    ['Replication factor', count(settings.replicationFactor)],
  ] as const
  const ofBullmq =
    store?.bullmq &&
    ([
      ['Attempts and back-off', "Set by each job's BullMQ options"],
      ['Global concurrency', concurrencyText(store.bullmq.concurrency)],
      ['Global rate limit', rateText(store.bullmq.limiter)],
      [
        'Completed jobs',
        `Kept as removeOnComplete says${settings.history ? ', within klamm.history.*' : ''}`,
      ],
      ['Dead (failed) jobs', 'Kept as removeOnFail says'],
      ...storage,
    ] as const)
  return (
    <>
      <Sources queue={name} store={store} />
      <Card isPadded>
        <Facts facts={ofBullmq ?? storage} />
        <p>
          <a href={href(['topics'], { queue: name })}>Topics of this queue</a>
        </p>
      </Card>
    </>
  )
}

type Format = readonly [title: string, text: (value: never) => string, form?: forms.SettingForm]

/** By the name of the option. Each function takes the values of its own setting. */
const formats: Readonly<Record<string, Format>> = {
  attempts: ['Attempts', count, forms.numberForm],
  backoff: ['Back-off', backoffText, forms.backoffForm],
  limiter: ['Rate limit', rateText, forms.rateForm],
  ordered: ['Order', (isOn: boolean) => (isOn ? 'One job at a time for each key' : 'None')],
  priorities: ['Priorities', (isOn: boolean) => (isOn ? 'High, normal and low' : 'None')],
  concurrency: ['Concurrency', concurrencyText, forms.limitForm],
  'groups.concurrency': ['Concurrency of each tenant', concurrencyText, forms.limitForm],
  'groups.limiter': ['Rate limit of each tenant', rateText, forms.rateForm],
  'history.age': ['Age of the history', retentionText, forms.retentionForm],
  'history.count': ['Jobs in the history', count, forms.numberForm],
  'history.bytes': ['Size of the history', bytes, forms.numberForm],
  retention: ['Topic retention', retentionText, forms.retentionForm],
  deadLetterRetention: ['Dead-letter retention', retentionText, forms.retentionForm],
  partitions: ['Partitions', count, forms.partitionsForm],
  schedulers: ['Schedulers', count],
}

/** The jobs' own options replace the others. */
const bullmqSettings = ['concurrency', 'limiter', 'retention', 'partitions']

function valueText(name: string, value: SettingValue): string {
  return formats[name]?.[1](value as never) ?? JSON.stringify(value)
}

function Sources({ queue, store }: { queue: string; store: QueueDetail['store'] }) {
  const applies = ({ name, problem }: Setting) => {
    if (store?.bullmq) return bullmqSettings.includes(name)
    // A job store has priorities without that option.
    return store === undefined || name !== 'priorities' || problem
  }
  const columns: readonly Column<Setting>[] = [
    { title: 'Setting', cell: ({ name }) => formats[name]?.[0] ?? name },
    { title: 'Option', look: 'mono nowrap wide-only', cell: ({ name }) => name },
    { title: 'Value', cell: ({ name, value }) => valueText(name, value) },
    { title: 'Source', cell: setting => <Source {...setting} /> },
    actionsColumn(setting => (
      <>
        <Reset queue={queue} setting={setting} />
        <Change queue={queue} setting={setting} />
      </>
    )),
  ]
  return (
    <Card>
      <Loaded from={useApi<SettingList>(queueUrl(queue, '/settings'))}>
        {({ items }) => (
          <Table
            label="Settings"
            columns={columns}
            rows={items.filter(applies)}
            rowKey={({ name }) => name}
          />
        )}
      </Loaded>
    </Card>
  )
}

function Source({ name, value, source, declared, declaredBy, undeclared, problem }: Setting) {
  const inCode = declared === undefined ? undefined : valueText(name, declared)
  return (
    <>
      {source === 'default' && <span class="muted">default</span>}
      {source === 'code' && !undeclared && <Badge tone="info">code</Badge>}
      {source === 'override' && <Badge tone="warn">operator's override</Badge>}
      {source === 'stored' && <Badge tone="neutral">set directly</Badge>}{' '}
      {undeclared && <Badge tone="warn">no longer declared</Badge>}{' '}
      <span class="small muted">
        {inCode !== undefined && inCode !== valueText(name, value) && `In the code: ${inCode}`}
        {source === 'code' && declaredBy && <Plain text={` from ${declaredBy}`} />}
      </span>
      <RowProblem error={problem ?? null} />
    </>
  )
}

function Change({ queue, setting: { name, value } }: { queue: string; setting: Setting }) {
  const [title, , form] = formats[name] ?? []
  if (form === undefined) return null
  const fields = Object.entries(form.fields(value as never))
  const submit = async (given: FormData): Promise<string> => {
    // A setting is written whole, and someone else may have changed its other fields by now.
    const { items } = await request<SettingList>('GET', queueUrl(queue, '/settings'))
    const now = form.fields((items.find(each => each.name === name)?.value ?? value) as never)
    const merged = fields.map(([label, shown]) => {
      const text = textOf(given, label).trim()
      return text === shown ? (now[label] ?? text) : text
    })
    const [wanted, stored] = [form.value(...merged), form.value(...Object.values(now))]
    if (JSON.stringify(wanted) === JSON.stringify(stored)) return 'Nothing was changed'
    const body: SettingRequest = { name, action: 'set', value: wanted }
    await change('POST', queueUrl(queue, '/setting'), body)
    return `Changed ${name}`
  }
  const dialog = (
    <Dialog title={title} action="Save" onSubmit={submit}>
      {fields.map(([label, text]) => (
        <Input key={label} label={label} name={label} defaultValue={text} />
      ))}
      {form.hint && <p class="muted">{form.hint}</p>}
    </Dialog>
  )
  return <RowButton verb="Change" of={name} dialog={dialog} />
}

function Reset({ queue, setting }: { queue: string; setting: Setting }) {
  const { name, value, source, declared, undeclared } = setting
  const isOverride = source === 'override'
  if (!isOverride && !undeclared) return null
  const verb = isOverride ? 'Clear override' : 'Remove'
  const submit = async (): Promise<string> => {
    const body: SettingRequest = { name, action: isOverride ? 'clear' : 'remove' }
    await change('POST', queueUrl(queue, '/setting'), body)
    return isOverride ? 'Cleared the override' : 'Removed the setting'
  }
  const title = isOverride ? `Clear the override of ${name}` : `Remove the setting ${name}`
  const restored = declared === undefined ? 'As before the override' : valueText(name, declared)
  const after = isOverride ? restored : 'The default'
  const dialog = (
    <Dialog title={`${title}?`} action={verb} onSubmit={submit}>
      <Facts
        facts={[
          ['Now', valueText(name, value)],
          ['Afterwards', after],
        ]}
      />
    </Dialog>
  )
  return (
    <ChangeButton look="compact" label={title} dialog={dialog}>
      {verb}
    </ChangeButton>
  )
}

export function concurrencyText(concurrency: Limits['concurrency']): string {
  return concurrency ? count(concurrency) : 'No limit'
}

export function rateText(limiter: Limits['limiter']): string {
  return limiter ? `${plural(limiter.max, 'job')} in ${duration(limiter.duration)}` : 'No limit'
}

export function backoffText(backoff: QueueSettings['backoff']): string {
  if (backoff === false) return 'None'
  const { type, delay, maxDelay, jitter } = backoff
  return [
    type === 'fixed' ? `Fixed, ${duration(delay)}` : `Exponential from ${duration(delay)}`,
    maxDelay === undefined ? '' : ` up to ${duration(maxDelay)}`,
    jitter ? `, with ${percent(jitter)} jitter` : '',
  ].join('')
}

function retentionText(ms: number): string {
  if (!ms) return 'None'
  return ms < 0 ? 'Forever' : duration(ms)
}
