// Finds a job by its id, in whichever queue it is.

import type { FoundJob } from '../../../src/api/across-queues.ts'
import { NameLink } from '../../components/layout.tsx'
import { SearchCard } from '../../components/paged-list.tsx'
import { Empty } from '../../components/states.tsx'
import type { Column } from '../../components/table.tsx'
import { Plain, TextLink } from '../../components/text.tsx'
import { dateTime } from '../../lib/format.ts'
import { useRoute } from '../../lib/router.ts'
import { AcrossQueuesTable } from './across-queues.tsx'
import { jobHref, StateBadge } from './job-parts.tsx'

const columns: readonly Column<FoundJob & { queue: string }>[] = [
  {
    title: 'Id',
    look: 'clip',
    cell: ({ queue, id }) => <TextLink href={jobHref({ queue, id })} text={id} />,
  },
  { title: 'Queue', look: 'name', cell: ({ queue }) => <NameLink to="queues" name={queue} /> },
  { title: 'Name', look: 'clip', cell: ({ name }) => <Plain text={name} /> },
  { title: 'State', cell: ({ state }) => <StateBadge state={state} /> },
  { title: 'Added at', look: 'nowrap', cell: ({ addedAt }) => dateTime(addedAt) },
]

export function FindJob() {
  const id = useRoute().query.get('search') ?? ''
  const empty = (
    <Empty title="No job with this id was found">
      {id === id.trim()
        ? "The whole id must match. Finished jobs are kept only within their queue's history."
        : 'The id that you entered begins or ends with a space.'}
    </Empty>
  )
  return (
    <SearchCard label="Job id">
      {id === '' ? (
        <Empty title="Enter the id of a job">It is looked up in all queues.</Empty>
      ) : (
        <AcrossQueuesTable
          key={id}
          path="jobs"
          query={{ id }}
          label="Jobs"
          columns={columns}
          empty={empty}
        />
      )}
    </SearchCard>
  )
}
