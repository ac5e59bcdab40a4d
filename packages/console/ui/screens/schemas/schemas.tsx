// The list of the schema registry's subjects.

import type { Subject, SubjectsPage } from '../../../src/api/schemas.ts'
import { EmptyCard, PageHeader } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import type { Column } from '../../components/table.tsx'
import { Plain, RowProblem, TextLink } from '../../components/text.tsx'
import { NothingListed } from '../../components/visibility.tsx'
import { dash } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'

export const typeLabels = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' }

/** Each row takes two requests to the registry, and schemas rarely change. */
export const refreshMs = 30_000

function columnsOf(isById: boolean): readonly Column<Subject>[] {
  return [
    {
      title: 'Subject',
      sort: 'subject',
      look: 'name',
      cell: ({ subject, latest, error }) => (
        <>
          <TextLink
            href={href(['schemas', subject], { version: isById && latest?.version })}
            text={subject}
            maxLength={120}
          />
          <RowProblem error={error} />
        </>
      ),
    },
    { title: 'Format', cell: ({ latest }) => (latest ? typeLabels[latest.schemaType] : dash) },
    {
      title: 'Compatibility',
      look: 'muted',
      cell: ({ compatibility }) => <Plain text={compatibility ?? dash} maxLength={40} />,
    },
    {
      title: isById ? 'Version' : 'Latest version',
      look: 'number',
      cell: ({ latest }) => latest?.version ?? dash,
    },
    { title: 'Schema id', look: 'number', cell: ({ latest }) => latest?.id ?? dash },
  ]
}

export function SchemasScreen() {
  const id = useRoute().query.get('id') ?? undefined
  const page = usePage<SubjectsPage>('schemas', { id }, refreshMs)
  if (page.data?.hasRegistry === false) return <NoRegistry />
  return (
    <>
      <PageHeader title={id === undefined ? 'Schemas' : `Subjects with schema ${id}`}>
        {id !== undefined && <a href={href(['schemas'])}>All subjects</a>}
      </PageHeader>
      <PagedList
        from={page}
        label="Subjects"
        searchLabel="Search subjects"
        columns={columnsOf(id !== undefined)}
        rowKey={({ subject, latest }) => `${subject} ${latest?.version}`}
        empty={
          <NothingListed what="subjects" title="No subjects">
            A subject appears when a producer or <code>klamm schema register</code> registers a
            schema.
          </NothingListed>
        }
      />
    </>
  )
}

function NoRegistry() {
  return (
    <>
      <PageHeader title="Schemas" />
      <EmptyCard title="The console has no schema registry">
        Start Klamm's with <code>klamm up --schema-registry-port 8081</code>, or name any registry
        with <code>klamm console --schema-registry URL</code>. Avro, Protobuf and JSON Schema
        records are then decoded too.
      </EmptyCard>
    </>
  )
}
