// The configs of a topic or a broker, and the dialog that changes or resets one.

import { useState } from 'preact/hooks'
import type { AlterBrokerRequest } from '../../src/api/brokers.ts'
import type { AlterTopicRequest, Config, Configs } from '../../src/api/topics.ts'
import { RowButton } from '../components/change-button.tsx'
import { Dialog } from '../components/dialog.tsx'
import { Checkbox, Input } from '../components/fields.tsx'
import { Badge } from '../components/layout.tsx'
import { NoMatches, SearchCard } from '../components/paged-list.tsx'
import { Loaded, Notice } from '../components/states.tsx'
import { actionsColumn, type Column, Table } from '../components/table.tsx'
import { Code, Plain } from '../components/text.tsx'
import { apiUrl, change } from '../lib/api.ts'
import { textOf } from '../lib/form-values.ts'
import { bytes, dash, duration } from '../lib/format.ts'
import { useRoute } from '../lib/router.ts'
import { useApi } from '../lib/use-api.ts'

interface Owner {
  /** The API path of the topic or broker. */
  path: string
  /** The source of the values that are set on it. */
  ownSource: 'topic' | 'dynamic-broker'
}

function columnsOf(owner: Owner): readonly Column<Config>[] {
  return [
    {
      title: 'Name',
      look: 'mono nowrap',
      cell: ({ name }) => <Plain text={name} />,
    },
    { title: 'Value', look: 'name', cell: config => <Value config={config} /> },
    {
      title: 'Source',
      look: 'muted nowrap',
      cell: ({ source }) =>
        source === owner.ownSource ? <Badge tone="info">{source}</Badge> : source,
    },
    actionsColumn(
      config =>
        !config.isReadOnly && (
          <RowButton
            verb="Edit"
            of={config.name}
            dialog={<ConfigDialog {...owner} config={config} />}
          />
        ),
    ),
  ]
}

export function ConfigsTab(owner: Owner) {
  const search = useRoute().query.get('search')?.toLowerCase() ?? ''
  return (
    <SearchCard label="Search configs">
      <Loaded from={useApi<Configs>(apiUrl(`${owner.path}/configs`))}>
        {({ configs }) => {
          const rows = configs.filter(({ name }) => name.includes(search))
          if (rows.length === 0) return <NoMatches />
          return (
            <Table label="Configs" columns={columnsOf(owner)} rows={rows} rowKey={c => c.name} />
          )
        }}
      </Loaded>
    </SearchCard>
  )
}

function Value({ config: { name, value, isSensitive } }: { config: Config }) {
  if (value === null) return <span class="muted">{isSensitive ? 'hidden' : dash}</span>
  const number = Number(value)
  const format = name.endsWith('.ms') ? duration : name.endsWith('.bytes') ? bytes : undefined
  const isWorthConverting = Number.isSafeInteger(number) && number >= 1000
  return (
    <>
      <Code text={value} />{' '}
      {isWorthConverting && format && <span class="muted small nowrap">({format(number)})</span>}
    </>
  )
}

function ConfigDialog({ path, ownSource, config }: Owner & { config: Config }) {
  const { name, value, source, documentation } = config
  const [isReset, setReset] = useState(false)
  const save = async (form: FormData): Promise<string> => {
    // Saving an inherited value would override the default from then on.
    if (!isReset && textOf(form, 'value') === (value ?? '')) return 'Nothing was changed'
    const body: AlterTopicRequest & AlterBrokerRequest = {
      configs: { [name]: isReset ? null : textOf(form, 'value') },
    }
    await change('PATCH', apiUrl(path), body)
    return isReset ? `Reset ${name} to its default` : `Changed ${name}`
  }
  return (
    <Dialog title={<Plain text={name} />} action="Save" onSubmit={save}>
      {documentation && (
        <p class="muted">
          <Plain text={documentation} maxLength={1_500} />
        </p>
      )}
      <Input
        label="Value"
        name="value"
        type={config.isSensitive ? 'password' : 'text'}
        required={config.isSensitive}
        defaultValue={value ?? ''}
        hint={name.endsWith('.ms') ? 'In ms, or a duration such as 30s or 7d.' : undefined}
        disabled={isReset}
      />
      {ownSource === 'dynamic-broker' && <p class="muted small">This changes only this broker.</p>}
      {source === ownSource && (
        <Checkbox label="Reset to the cluster's default" checked={isReset} onChange={setReset} />
      )}
      {/^(log\.)?(retention\.|cleanup\.policy)/.test(name) && (
        <Notice tone="warn">
          Records that the new setting does not retain are deleted, and cannot be restored.
        </Notice>
      )}
    </Dialog>
  )
}
