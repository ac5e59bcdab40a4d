// The page of one subject: a version's text and references, or how it differs from another version.

import { useMemo } from 'preact/hooks'
import type { SchemaReference, SchemaVersion, SubjectDetail } from '../../../src/api/schemas.ts'
import { CopyButton } from '../../components/copy-button.tsx'
import { Select } from '../../components/fields.tsx'
import { Badge, Card, PageHeader, Stat, Stats } from '../../components/layout.tsx'
import { Loaded, Loading, Notice } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { CodeBlock, Plain, TextLink } from '../../components/text.tsx'
import { apiUrl } from '../../lib/api.ts'
import { count } from '../../lib/format.ts'
import { lineDiff } from '../../lib/line-diff.ts'
import { indentJson } from '../../lib/payload-text.ts'
import { href } from '../../lib/route.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { refreshMs, typeLabels } from './schemas.tsx'

export function SubjectScreen({ subject }: { subject: string }) {
  const { version, compare = '' } = Object.fromEntries(useRoute().query)
  const detail = useApi<SubjectDetail>(apiUrl('schema', { subject, version }), refreshMs)
  return (
    <>
      <PageHeader title={subject} parent="Schemas" />
      <Loaded from={detail}>
        {({ versions, compatibility, shown }) => (
          <>
            <Stats>
              <Stat label="Format">{typeLabels[shown.schemaType]}</Stat>
              <Stat label="Versions">{count(versions.length)}</Stat>
              <Stat label="Schema id">{shown.id}</Stat>
              <Stat label="Compatibility">
                <Badge tone="neutral">
                  <Plain text={compatibility ?? 'unknown'} maxLength={40} />
                </Badge>
              </Stat>
            </Stats>
            <Card>
              <Versions versions={versions} shown={shown} compare={compare} />
              <div class="card-body stack schema">
                {compare === '' ? (
                  <CodeBlock
                    label="Schema"
                    text={textOf(shown)}
                    isJson={shown.schemaType !== 'PROTOBUF'}
                  />
                ) : (
                  <Comparison subject={subject} shown={shown} other={compare} />
                )}
              </div>
            </Card>
            {shown.references.length > 0 && (
              <Card title="References">
                <Table
                  label="References"
                  columns={columns}
                  rows={shown.references}
                  rowKey={r => r.name}
                />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  )
}

function textOf({ schemaType, schema }: SchemaVersion): string {
  return schemaType === 'PROTOBUF' ? schema : indentJson(schema)
}

function Versions(props: Omit<SubjectDetail, 'compatibility'> & { compare: string }) {
  const { versions, shown, compare } = props
  const options = versions.toReversed().map(each => [`${each}`, `${each}`] as const)
  const current = `${shown.version}`
  const deleted = versions.includes(shown.version)
    ? []
    : [[current, `${current} (deleted)`] as const]
  return (
    <div class="toolbar">
      <Select
        label="Version"
        options={[...deleted, ...options]}
        value={current}
        onChange={version => setQuery({ version, compare: version === compare ? '' : compare })}
      />
      <Select
        label="Compare with"
        options={[['', 'None'], ...options.filter(([each]) => each !== current)]}
        value={compare}
        onChange={other => setQuery({ compare: other })}
      />
      <span class="push">
        <CopyButton text={shown.schema} what="schema" />
      </span>
    </div>
  )
}

function Comparison(props: { subject: string; shown: SchemaVersion; other: string }) {
  const { subject, shown, other: version } = props
  const other = useApi<SubjectDetail>(apiUrl('schema', { subject, version }), 0)
  if (other.isLoading) return <Loading />
  return (
    <Loaded from={other}>
      {({ shown: compared }) =>
        compared.version < shown.version ? (
          <Difference older={compared} newer={shown} />
        ) : (
          <Difference older={shown} newer={compared} />
        )
      }
    </Loaded>
  )
}

const signs = { added: '+', removed: '-', same: ' ', gap: ' ' }

/** Two versions can differ in nothing but a reference. */
function comparedText(version: SchemaVersion): string {
  const references = version.references.map(
    each => `\nreference ${each.name}: version ${each.version} of ${each.subject}`,
  )
  return textOf(version).trimEnd() + references.join('')
}

function Difference({ older, newer }: { older: SchemaVersion; newer: SchemaVersion }) {
  const lines = useMemo(() => lineDiff(comparedText(older), comparedText(newer)), [older, newer])
  if (lines === undefined) {
    return <Notice tone="info">The versions differ in too many lines to be compared.</Notice>
  }
  if (lines.length === 0) return <Notice tone="info">The versions have the same text.</Notice>
  return (
    <>
      <h3>
        Changes from version {older.version} to {newer.version}
      </h3>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <section class="code diff" tabIndex={0} aria-label="Difference">
        {lines.map(({ kind, text }, i) => (
          <p key={i} class={kind}>
            {signs[kind]} {text !== '' && <Plain text={text} maxLength={2_000} isMultiline />}
          </p>
        ))}
      </section>
    </>
  )
}

const columns: readonly Column<SchemaReference>[] = [
  { title: 'Name', look: 'name mono', cell: ({ name }) => <Plain text={name} /> },
  {
    title: 'Subject',
    look: 'name',
    cell: ({ subject, version }) => (
      <TextLink href={href(['schemas', subject], { version })} text={subject} maxLength={120} />
    ),
  },
  { title: 'Version', look: 'number', cell: ({ version }) => version },
]
