// The Messages tab of a topic: controls for the start position and the search, followed by the
// search results or the live tail.

import type { Topic } from '../../../src/api/topics.ts'
import { Button } from '../../components/button.tsx'
import { Checkbox, Input, Select, TimeInput } from '../../components/fields.tsx'
import { Card } from '../../components/layout.tsx'
import { SearchBox } from '../../components/paged-list.tsx'
import { Empty } from '../../components/states.tsx'
import { apiUrl } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { dateTime } from '../../lib/format.ts'
import { choiceOf, type Route } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { FilterBar } from './filters.tsx'
import { formatLabels } from './message-table.tsx'
import { Results } from './results.tsx'
import { Tail } from './tail.tsx'

const starts = { newest: 'Newest', oldest: 'Oldest', offset: 'An offset', time: 'A time' }

const formats = { auto: 'Detect', ...formatLabels }

const formatNames = ['auto', 'json', 'text', 'msgpack', 'hex'] as const

function startOf(route: Route) {
  return choiceOf(route, 'from', ['newest', 'oldest', 'offset', 'time'])
}

export function MessagesTab({ topic }: { topic: Topic }) {
  const route = useRoute()
  const { partition, search, filters, uncommitted, keyFormat, valueFormat, offset, time, live } =
    Object.fromEntries(route.query)
  const from = startOf(route)
  const selection = { partition, search, filters, uncommitted, keyFormat, valueFormat }
  const isFiltered = search !== undefined || filters !== undefined
  const path = `topics/${topic.name}`
  const content = () => {
    if (live !== undefined) {
      const url = apiUrl(`${path}/tail`, selection)
      return <Tail key={url} topic={topic.name} url={url} />
    }
    if ((from === 'offset' && offset === undefined) || (from === 'time' && time === undefined)) {
      return (
        <Empty title={`Enter ${starts[from].toLowerCase()}`}>
          Messages are listed starting at that position.
        </Empty>
      )
    }
    const query = { ...selection, from, offset, time }
    const key = apiUrl(path, query)
    return <Results key={key} topic={topic.name} query={query} isFiltered={isFiltered} />
  }
  return (
    <Card>
      <Position partitions={topic.partitions} isLive={live !== undefined} />
      <div class="toolbar joined">
        <SearchBox label="Search keys, values and headers" />
        <FilterBar />
        <span class="push">
          <Checkbox
            label="Include uncommitted"
            checked={uncommitted !== undefined}
            onChange={checked => setQuery({ uncommitted: checked })}
          />
        </span>
      </div>
      {content()}
    </Card>
  )
}

function Position({ partitions, isLive }: { partitions: number; isLive: boolean }) {
  const route = useRoute()
  const from = startOf(route)
  const format = (name: 'keyFormat' | 'valueFormat', label: string) => (
    <Select
      label={label}
      options={formats}
      value={choiceOf(route, name, formatNames)}
      onChange={value => setQuery({ [name]: value === 'auto' ? undefined : value })}
    />
  )
  const numbers = Array.from({ length: partitions }, (_, i) => [`${i}`, `${i}`] as const)
  return (
    <div class="toolbar">
      <Select
        label="Start from"
        options={starts}
        value={from}
        disabled={isLive}
        onChange={value => setQuery({ from: value, offset: undefined, time: undefined })}
      />
      {!isLive && (from === 'offset' || from === 'time') && <StartForm from={from} />}
      <Select
        label="Partition"
        options={[['', 'All'], ...numbers]}
        value={route.query.get('partition') ?? ''}
        onChange={partition => setQuery({ partition })}
      />
      {format('keyFormat', 'Key format')}
      {format('valueFormat', 'Value format')}
      <Button
        look="push"
        icon={isLive ? 'close' : 'play'}
        onClick={() => setQuery({ live: !isLive, open: undefined })}
      >
        {isLive ? 'Leave live tail' : 'Live tail'}
      </Button>
    </div>
  )
}

function StartForm({ from }: { from: 'offset' | 'time' }) {
  const given = useRoute().query.get(from)
  const local = given === null ? '' : dateTime(Number(given)).replace(' ', 'T')
  return (
    <form
      key={`${from} ${given}`}
      class="inline-form"
      onSubmit={event => {
        event.preventDefault()
        const text = textOf(new FormData(event.currentTarget), from)
        setQuery({ [from]: from === 'time' ? new Date(text).getTime() : text })
      }}
    >
      {from === 'offset' ? (
        <Input label="Offset" name={from} pattern="[0-9]+" required defaultValue={given ?? ''} />
      ) : (
        <TimeInput name={from} defaultValue={local} />
      )}
      <button type="submit" class="button">
        Go
      </button>
    </form>
  )
}
