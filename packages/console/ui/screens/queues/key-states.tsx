// The keys of a queue with their state.

import type { KeyState, KeyStatePage } from '../../../src/api/jobs.ts'
import { CursorList, SearchCard } from '../../components/paged-list.tsx'
import { Empty } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { TextLink } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { dash, dateTime } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { codeLine, DataBlock } from './job-parts.tsx'

export function KeyStates({ queue }: { queue: string }) {
  const { search: prefix, cursor } = Object.fromEntries(useRoute().query)
  const states = useApi<KeyStatePage>(queueUrl(queue, '/states', { prefix, cursor }))
  return (
    <SearchCard label="Find keys by their beginning">
      <CursorList
        from={states}
        label="State"
        noun="key"
        columns={columnsOf(queue)}
        rowKey={row => row.key}
        empty={
          <Empty title="No keys">A key is listed once one of its jobs has set its state.</Empty>
        }
      />
    </SearchCard>
  )
}

function columnsOf(queue: string): readonly Column<KeyState>[] {
  return [
    {
      title: 'Key',
      look: 'clip',
      cell: ({ key }) => (
        <TextLink href={href(['queues', queue], { group: key })} text={key} maxLength={120} />
      ),
    },
    {
      title: 'State',
      look: 'key-state',
      cell: ({ value }) => (
        <details>
          <summary>{codeLine(value?.text)}</summary>
          <DataBlock title="State" data={value} />
        </details>
      ),
    },
    { title: 'Updated', look: 'nowrap', cell: ({ updatedAt }) => dateTime(updatedAt) },
    { title: 'Expires', look: 'nowrap', cell: ({ expiresAt: at }) => (at ? dateTime(at) : dash) },
  ]
}
